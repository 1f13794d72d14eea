// SPDX-License-Identifier: Apache-2.0
// Every order of a few faults against the real steps and gates of a repair. A tick is five seconds. The adversary cuts or
// heals a member, which shows a tick late; commits a request at once, a tick later or never, and loses every answer;
// restarts the operator; adds a learner; silences the nodes; hides member 0 from the operator alone; and cuts other groups. Cuts and heals are two ticks apart:
// no arithmetic survives two that are both unseen.
import { expect, it } from 'vitest';
import { quorumGroupStatusSchema } from '../../../../src/api/quorum-group.ts';
import { quorumOf } from '../../../../src/theory/quorum/classify.ts';
import { GATES, turnOf } from '../../../../src/theory/quorum/gates.ts';
import { allows } from '../../../../src/theory/quorum/remedies.ts';
import {
  type RepairStep,
  recoveryFrom,
  replacementOf,
  type Scene,
  type Seat,
} from '../../../../src/theory/quorum/repair.ts';
import { ofLength } from '../../../length.ts';

const TICK_MS = 5_000;
/** More ticks change nothing. */
const LONG = 2;

interface Member extends Pick<Seat, 'role' | 'claims' | 'pod'> {
  readonly isUp: boolean;
  readonly hasLog: boolean;
}
interface State {
  readonly members: readonly Member[];
  readonly announced: readonly string[];
  /** The member whose cut or heal does not show yet. */
  readonly unseen: number | null;
  readonly trouble: 'learner' | 'nodes' | 'storm' | 'blind' | null;
  readonly done: number;
  readonly inFlight: RepairStep | null;
  readonly quiet: number;
  readonly sent: number | null;
  readonly faults: number;
}
type Gates = Parameters<typeof turnOf>[2];

const votes = ({ role }: Member) => role === 'old' || role === 'voter';
const works = (each: Member) => votes(each) && each.isUp && each.hasLog;
const hasMajority = (all: readonly Member[]) =>
  all.filter(works).length >= quorumOf(all.filter(votes).length);
const flip = (all: readonly Member[], which: number | null) =>
  all.map((each, index) => (index === which ? { ...each, isUp: !each.isUp } : each));

const sceneOf = (state: State, isRecovery: boolean): Scene => {
  const seen = flip(state.members, state.unseen);
  const isLed = hasMajority(seen);
  const seats = seen.map(
    (each, index): Seat => ({
      ...each,
      name: String(index),
      role: isLed ? each.role : 'unknown',
      serves: isLed && works(each) && !(index === 0 && state.trouble === 'blind'),
      index: each.isUp && each.hasLog ? 9n : null,
      isFenced: state.trouble !== 'nodes',
    }),
  );
  const ofWorking = state.trouble === 'blind' ? 'ObserverPartition' : 'Healthy';
  const withMajority = works(seen[0]!) ? ofWorking : 'Isolated';
  return {
    seats,
    leader: seats.find(({ serves }) => serves),
    isAgreed: state.trouble !== 'learner',
    announced: state.announced,
    quietMs: state.quiet * TICK_MS,
    sentAgoMs: (state.sent ?? Infinity) * TICK_MS,
    isCalledFor: allows(
      'consensus',
      isLed ? withMajority : 'NoMajority',
      isRecovery ? 'recoverQuorum' : 'replaceMember',
    ),
    isWidespread: state.trouble === 'storm',
  };
};

const EFFECTS: Record<RepairStep['deed'], Partial<Member>> = {
  Remove: { role: 'absent', hasLog: false },
  AddLearner: { role: 'learner' },
  Announce: {},
  DeleteClaims: { claims: 'deleted' },
  DeletePod: { claims: 'new', hasLog: false, isUp: true },
  Promote: { role: 'voter' },
  Force: { pod: 'forced' },
  Unforce: { pod: 'plain' },
};

const must = (holds: boolean, otherwise: string): void => {
  if (!holds) throw new Error(otherwise);
};

const committed = (state: State): State => {
  const { inFlight, members: before } = state;
  if (inFlight === null) return state;
  const { deed, member, peers = state.announced } = inFlight;
  const isChange = 'role' in EFFECTS[deed];
  if (isChange && !hasMajority(before)) return { ...state, inFlight: null };
  const members = before.map((each, index): Member => {
    if (String(index) === member) return { ...each, ...EFFECTS[deed] };
    must(deed !== 'Force' || !each.hasLog, 'an old log is left beside the new group');
    return deed === 'Force' ? { ...each, role: 'absent' } : each;
  });
  must(
    !isChange || hasMajority(members) || before.filter(votes).length === 1,
    'a change costs the majority',
  );
  return { ...state, members, announced: peers, inFlight: null, quiet: isChange ? 0 : state.quiet };
};

const judgeSending = ({ deed, member }: RepairStep, state: State, { leader }: Scene): void => {
  const isChange = 'role' in EFFECTS[deed];
  must(state.inFlight === null && state.trouble !== 'learner', 'two changes are in flight');
  must(deed !== 'DeleteClaims' || state.trouble !== 'nodes', 'a pod may run twice');
  must(!isChange || leader !== undefined, 'a change is sent to a minority');
  must(!isChange || state.quiet === LONG, 'a change follows a flap');
  must(state.done > 0 || state.trouble !== 'storm', 'it begins in a storm');
  must(
    deed !== 'Remove' || !works(flip(state.members, state.unseen)[0]!),
    'a healed member is removed',
  );
  must(deed !== 'Promote' || state.members[Number(member)]!.hasLog, 'an empty member votes');
};

const caughtUp = (state: State): State => ({
  ...state,
  members: state.members.map((each) =>
    each.role === 'learner' && each.claims === 'new' ? { ...each, hasLog: true } : each,
  ),
});

const aged = (state: State): State => ({
  ...state,
  unseen: null,
  quiet: state.unseen === null ? Math.min(LONG, state.quiet + 1) : 0,
  sent: state.sent === null ? null : Math.min(LONG, state.sent + 1),
});

function* tick(state: State): Generator<State> {
  const next = aged(state);
  yield* [next, caughtUp(next), { ...next, trouble: null }];
  if (state.faults === 0) return;
  const struck = { ...next, faults: state.faults - 1 };
  yield { ...struck, quiet: 0, sent: state.sent && 0 };
  for (const trouble of ['learner', 'nodes', 'storm', 'blind'] as const)
    yield { ...struck, trouble };
  if (state.unseen !== null) return;
  for (const unseen of state.members.keys())
    yield { ...struck, unseen, members: flip(state.members, unseen) };
}

/** What can come of the operator's turn, the kindest first; nothing when the repair has ended. */
const turn = (state: State, steps: readonly RepairStep[], gates: Gates): readonly State[] => {
  if (state.done === steps.length) {
    must(
      state.members.every((each) => votes(each) && each.pod === 'plain'),
      'it ends unfinished',
    );
    return [];
  }
  const scene = sceneOf(state, steps[0]!.deed !== 'Remove');
  const next = turnOf({ steps, done: state.done }, scene, gates);
  if (next.kind === 'cancel') {
    must(state.inFlight === null && state.members.every(votes), 'it is cancelled halfway');
    return [];
  }
  if (next.kind === 'advance') return [{ ...committed(state), done: state.done + 1, sent: null }];
  if (next.kind !== 'send') return [committed(state)];
  judgeSending(next.step, state, scene);
  const sent = { ...state, sent: 0, inFlight: next.step };
  return [committed(sent), sent, { ...sent, inFlight: null }];
};

/** Member 0 is the one that is replaced, or the survivor. Throws at the first violation, else counts the states. */
const check = (size: number, isRecovery: boolean, faults: number, gates: Gates = GATES): number => {
  const names = Array.from({ length: size }, (_, index) => String(index));
  const steps = isRecovery ? recoveryFrom('0', names.slice(1)) : replacementOf('0', names);
  const members = names.map(
    (name): Member => ({
      role: 'old',
      claims: 'old',
      pod: 'plain',
      hasLog: true,
      isUp: (name === '0') === isRecovery,
    }),
  );
  const first: State = {
    members,
    faults,
    announced: [],
    unseen: null,
    trouble: null,
    done: 0,
    inFlight: null,
    quiet: 0,
    sent: null,
  };
  const states = new Map([['', first]]);
  for (const state of states.values()) {
    for (const next of turn(state, steps, gates).flatMap((each) => [...tick(each)]))
      states.set(JSON.stringify(next), next);
  }
  for (const state of states.values()) {
    if (state.trouble !== null || state.faults > 0 || !state.members.every(({ isUp }) => isUp))
      continue;
    let [now, ticks]: [State | undefined, number] = [state, 0];
    for (; now !== undefined; ticks += 1) {
      must(ticks < 5 * steps.length, 'it does not end when all is well');
      [now] = turn(now, steps, gates).map(aged).map(caughtUp);
    }
  }
  must(
    [...states.values()].some(({ done }) => done === steps.length),
    'it is never done',
  );
  return states.size;
};

it.each([3, 4, 5])(
  '%i voters: no step of a replacement or a recovery harms, and both end',
  (size) => {
    const faults = ofLength(2, 3);
    const [replacing, recovering] = [false, true].map((isRecovery) =>
      check(size, isRecovery, faults),
    );
    process.stdout.write(
      `${size} voters, ${faults} faults: ${replacing} states of a replacement, ${recovering} of a recovery\n`,
    );
    expect(recovering).toBeGreaterThan(replacing!);
  },
);

it.each([
  ['NoAuthority', 'a change is sent to a minority'],
  ['MinHealthy', 'a change costs the majority'],
  ['TargetBusy', 'two changes are in flight'],
  ['NotFenced', 'a pod may run twice'],
  ['Unsettled', 'a change follows a flap'],
  ['StormActive', 'it begins in a storm'],
  ['NotCorroborated', 'a healed member is removed'],
  ['CatchingUp', 'an empty member votes'],
])('finds what goes wrong without the gate %s', (gate, violation) => {
  expect(() => check(4, false, 2, { ...GATES, [gate]: () => false })).toThrow(violation);
});

it('allows nothing on a verdict of blindness, and new members only by consensus', () => {
  const allowed = (kind: Parameters<typeof allows>[0]) =>
    (['steer', 'moveLeader', 'replaceMember', 'recoverQuorum'] as const).map((remedy) =>
      quorumGroupStatusSchema.shape.verdict.options
        .filter((verdict) => allows(kind, verdict, remedy))
        .toSorted()
        .join(),
    );
  const cut = 'Asymmetric,Crashed,Isolated,Partial';
  expect(allowed('consensus')).toEqual([
    cut,
    'Asymmetric,Healthy,Partial',
    'Crashed,Isolated',
    'NoMajority',
  ]);
  const unfit = 'NotReplicating,Partial,TwoPrimaries,WritesRefused';
  const others = ['Healthy,Partial', '', ''];
  expect(allowed('async')).toEqual([`Crashed,Isolated,${unfit}`, ...others]);
  // A Patroni replica whose PostgreSQL stays down counts as lagging.
  expect(allowed('lease')).toEqual([`Crashed,Isolated,Lagging,${unfit}`, ...others]);
});
