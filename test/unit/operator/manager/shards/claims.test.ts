// SPDX-License-Identifier: Apache-2.0
import { describe, expect, it } from 'vitest';
import {
  type Claim,
  claimText,
  MAX_SHARD_NAMESPACES,
  parseClaims,
  SHARD_LABEL,
  shardFor,
} from '../../../../../src/base/domain/cluster/shards.ts';
import {
  type ClaimView,
  claimChanges,
  mayAct,
  NO_CLAIMS,
  observe,
} from '../../../../../src/operator/manager/shards/claims.ts';
import { explore, type Move, shortestTrace } from '../../../../../src/theory/checking/search.ts';
import { ofLength } from '../../../../length.ts';

const ALL = ['a', 'b'];
const LEASE_MS = 15_000;
const WRITE_MS = LEASE_MS / 5;
/** Time passes in steps of this length. The short form is coarser, and has no deletion and no restart. */
const TICK_MS = ofLength(7_500, 5_000);
const HAS_ACCIDENTS = ofLength(false, true);
const NAMESPACE = 'shop';

/** Times are relative to now, and those older than the lease are all alike. */
interface Process {
  readonly view: ClaimView;
  /** A request that the API server has executed, and whose reply is on its way. */
  readonly reply: { readonly claim: Claim | null; readonly sentAtMs: number } | null;
  /** The object has not changed since the view was read, so a write passes. */
  readonly isCurrent: boolean;
}

interface State {
  readonly claim: Claim | null;
  readonly processes: readonly Process[];
}

const NEW: Process = { view: NO_CLAIMS, reply: null, isCurrent: false };
const self = (index: number, nowMs = 0, leaseMs = LEASE_MS) => ({
  nowMs,
  leaseMs,
  shard: { name: ALL[index] as string, all: ALL },
});
const asMap = (claim: Claim | null) => new Map(claim === null ? [] : [[NAMESPACE, claim]]);
const earlier = (ms: number): number => Math.max(-LEASE_MS, ms - TICK_MS);

const aged = ({ view, reply, isCurrent }: Process): Process => ({
  isCurrent,
  reply: reply && { ...reply, sentAtMs: earlier(reply.sentAtMs) },
  view: {
    claims: view.claims,
    sentAtMs: earlier(view.sentAtMs),
    firstSeenMs: new Map([...view.firstSeenMs].map(([name, ms]) => [name, earlier(ms)])),
  },
});

const claimsIn = ({ claim, processes }: State) => [
  claim,
  ...processes.flatMap(({ view, reply }) => [view.claims.get(NAMESPACE), reply?.claim]),
];

/** Ids only have to differ, so they are numbered by their first occurrence. */
const key = (state: State): string => {
  const claims = claimsIn(state);
  const ids = claims.map((each) => each?.id);
  const texts = claims.map((each) => each && `${each.shard}${each.phase}${ids.indexOf(each.id)}`);
  const times = state.processes.map(({ view, reply, isCurrent }, index) => {
    const claim = view.claims.get(NAMESPACE);
    const phase = claim?.shard === ALL[index] ? claim?.phase : '';
    const sinceMs = phase === 'Owned' ? view.sentAtMs : view.firstSeenMs.get(NAMESPACE);
    return [phase === '' ? '' : sinceMs, reply?.sentAtMs, isCurrent];
  });
  return [texts, times].join();
};

const stored = (state: State, claim: Claim | null): State => ({
  claim,
  processes: state.processes.map((each) => ({ ...each, isCurrent: false })),
});

const movesOf = (state: State, index: number, waitMs: number): Move<State, string>[] => {
  const { view, reply, isCurrent } = state.processes[index] as Process;
  const move = (label: string, process: Process, from = state) => ({
    label: `${ALL[index]} ${label}`,
    to: { ...from, processes: from.processes.with(index, process) },
  });
  const restarts = HAS_ACCIDENTS ? [move('restarts', NEW)] : [];
  if (reply !== null) {
    const seen = observe(view, asMap(reply.claim), { sentAtMs: reply.sentAtMs, nowMs: 0 });
    return [
      move('receives', { view: seen, reply: null, isCurrent }),
      move('loses the reply', { view, reply: null, isCurrent: false }),
      ...restarts,
    ];
  }
  const asking = (claim: Claim | null) => ({
    view,
    reply: { claim, sentAtMs: 0 },
    isCurrent: true,
  });
  const id = ['0', '1', '2', '3', '4', '5'].find((each) =>
    claimsIn(state).every((claim) => claim?.id !== each),
  );
  // Its watch may show any label, or no such namespace.
  const writes = [[[NAMESPACE, ALL[index]]], []].flatMap((wanted) => [
    ...claimChanges(view, new Map(wanted as []), self(index, 0, waitMs), id ?? '').writes.values(),
  ]);
  return [
    move('reads', asking(state.claim)),
    ...(isCurrent ? writes : []).map((claim) =>
      move('writes', asking(claim), stored(state, claim)),
    ),
    ...restarts,
  ];
};

const check = (waitMs: number) =>
  explore<State, string>(
    {
      key,
      initial: { claim: null, processes: [NEW, NEW] },
      moves: (state) => [
        { label: 'time passes', to: { ...state, processes: state.processes.map(aged) } },
        ...(HAS_ACCIDENTS ? [{ label: 'deleted', to: stored(state, null) }] : []),
        ...ALL.flatMap((_, index) => movesOf(state, index, waitMs)),
      ],
    },
    { maxStates: 2_000_000 },
  );

/** Includes a write that was sent a moment ago, and has not arrived yet. */
const actors = ({ processes }: State): readonly string[] =>
  ALL.filter((_, index) =>
    mayAct((processes[index] as Process).view, NAMESPACE, self(index, -WRITE_MS)),
  );

/** The states from which a shard can become the owner without any step of the other, which may be dead. */
const canOwnFrom = ({ states, edges }: ReturnType<typeof check>, name: string): Set<number> => {
  const sources = states.map((): number[] => []);
  for (const [from, moves] of edges.entries()) {
    const own = moves.filter(
      ({ label }) => label === 'time passes' || label.startsWith(`${name} `),
    );
    for (const { to } of own) sources[to]?.push(from);
  }
  const found = new Set(
    states.flatMap((state, index) => (actors(state).includes(name) ? index : [])),
  );
  for (const index of found) for (const from of sources[index] ?? []) found.add(from);
  return found;
};

describe('the claims of two shards, in every order of requests, replies, pauses and labels', () => {
  it('never let both act, and each can always still become the owner', () => {
    const graph = check(LEASE_MS);
    expect(graph.cutBy).toBeNull();
    const both = shortestTrace(graph, (state) => actors(state).length > 1);
    expect(both?.moves.map(({ label }) => label)).toBeUndefined();
    for (const name of ALL) expect(canOwnFrom(graph, name).size).toBe(graph.states.length);
  });

  it('let both act if the new owner waits less than a write of the old one may take', () => {
    expect(shortestTrace(check(TICK_MS), (state) => actors(state).length > 1)).not.toBeNull();
  });
});

describe('claimChanges', () => {
  const owned = (shard: string): Claim => ({ shard, phase: 'Owned', id: '1' });
  const viewOf = (claims: Readonly<Record<string, Claim>>): ClaimView =>
    observe(NO_CLAIMS, new Map(Object.entries(claims)), { sentAtMs: 0, nowMs: 0 });

  it('gives the first shard the unlabelled namespaces, and those of a shard that was removed', () => {
    const labels = { plain: {}, left: { [SHARD_LABEL]: 'c' }, other: { [SHARD_LABEL]: 'b' } };
    const wanted = new Map(Object.entries(labels).map(([name, own]) => [name, shardFor(own, ALL)]));
    const view = viewOf({ left: owned('c'), deleted: owned('c'), unseen: owned('b') });
    const moving = { shard: 'a', phase: 'Moving', id: '2' };
    expect(Object.fromEntries(claimChanges(view, wanted, self(0), '2').writes)).toEqual({
      plain: moving,
      left: moving,
      deleted: null,
    });
  });

  it('claims no more than a shard can watch', () => {
    const names = Array.from({ length: MAX_SHARD_NAMESPACES + 2 }, (_, index) => `n${index}`);
    const wanted = new Map(names.map((name) => [name, 'a']));
    const { writes, overLimit } = claimChanges(viewOf({ n0: owned('a') }), wanted, self(0), '2');
    expect([writes.size, overLimit]).toEqual([MAX_SHARD_NAMESPACES - 1, names.slice(-2)]);
  });

  it('takes an entry that was edited by hand for no claim', () => {
    expect([...parseClaims({ shop: claimText(owned('a')), bank: 'b' })]).toEqual([
      ['shop', owned('a')],
    ]);
  });
});
