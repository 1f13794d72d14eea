// SPDX-License-Identifier: Apache-2.0
// Every network of three to five members, at rest, as etcd 3.7 shows it: each peer is called active. The look
// before was in the seconds after a heal, when too few keep-alives had come.
import { expect, it } from 'vitest';
import { observeGroup, type Probe } from '../../../../src/analysis/quorum/observation.ts';
import { classify, linksOf, quorumOf } from '../../../../src/theory/quorum/classify.ts';

const NOW_MS = 100_000;
const BEAT = 2.4;
const clusterId = 'c';
const ok = <T>(value: T) => ({ kind: 'ok', value }) as const;

/**
 * The first member leads if it can. Gives nothing where only another could: that is the same network by other names.
 * @param inactive a member, and the one peer that it calls inactive
 */
const lookAt = (names: readonly string[], cuts: readonly string[], inactive = '') => {
  const reach = (a: string) => names.filter((b) => !cuts.includes([a, b].sort().join('')));
  const leader = names.find((each) => reach(each).length >= quorumOf(names.length));
  if (leader !== undefined && leader !== names[0]) return [];
  const serving = leader === undefined ? [] : reach(leader);
  const membership = {
    clusterId,
    members: names.map((name) => ({ id: name, name, isLearner: false })),
  };
  const probes = names.map(
    (name): Probe => ({
      name,
      podUid: name,
      membership: ok(membership),
      view: ok({
        clusterId,
        id: name,
        term: 1n,
        commitIndex: 1n,
        appliedIndex: 1n,
        ...(serving.includes(name) && { leader: 'a' }),
      }),
      proof: serving.includes(name)
        ? ok({ clusterId, by: name, term: 1n })
        : { kind: 'silent', reason: '' },
    }),
  );
  const samples = names.flatMap((local) =>
    names.map((remote) => {
      const speaks = local === leader || remote === leader || !serving.includes(remote);
      const heard =
        speaks && reach(local).includes(remote) ? { fromMs: NOW_MS - 1_000, toMs: NOW_MS } : null;
      return {
        podUid: local,
        local,
        remote,
        isUp: local + remote !== inactive,
        timeMs: NOW_MS,
        heard,
        pulse: BEAT * (reach(local).length - 1),
      };
    }),
  );
  const isIsolated = names.some((name) => !reach(name).some((peer) => serving.includes(peer)));
  const truth = Object.entries({
    Healthy: cuts.length === 0,
    NoMajority: leader === undefined,
    Isolated: isIsolated,
    Partial: true,
  }).find(([, holds]) => holds)?.[0];
  return [
    {
      cuts,
      truth,
      sight: observeGroup(
        probes,
        { samples, calls: [] },
        { membership, beat: 0.75 * BEAT },
        NOW_MS,
      ),
    },
  ];
};

// Of the 64 ways to cut four followers from each other, 18 have the same counts of peers as another.
it.each([
  [3, 0],
  [4, 0],
  [5, 18],
])('%i members: no link and no verdict is wrong, and %i networks are Unknown', (size, unknown) => {
  const names = [...'abcde'].slice(0, size);
  const pairs = names.flatMap((a, index) => names.slice(index + 1).map((b) => a + b));
  const looks = Array.from({ length: 2 ** pairs.length }, (_, bits) =>
    pairs.filter((__, index) => (bits >> index) % 2 === 1),
  ).flatMap((cuts) => lookAt(names, cuts));
  const faults = looks.flatMap(({ cuts, truth, sight }) => {
    const { verdict } = classify(sight);
    const wrong = linksOf(sight).filter(
      ({ ends, state }) => state === (cuts.includes(ends.join('')) ? 'up' : 'down'),
    );
    return wrong.length === 0 && [truth, 'Unknown'].includes(verdict)
      ? []
      : `${cuts}: ${verdict}, ${wrong.map(({ ends }) => ends.join(''))}`;
  });
  expect(faults).toEqual([]);
  expect(looks.filter(({ sight }) => classify(sight).verdict === 'Unknown')).toHaveLength(unknown);
});

it.each([
  ['ab', '', 'Healthy'],
  ['ba', '', 'Healthy'],
  ['ab', 'ab', 'Partial'],
  // Between followers no read proves anything.
  ['bc', '', 'Unknown'],
])('with %s called inactive, and the cut "%s", the group is %s', (inactive, cut, verdict) => {
  const looks = lookAt([...'abc'], cut === '' ? [] : [cut], inactive);
  expect(looks.map(({ sight }) => classify(sight).verdict)).toEqual([verdict]);
});
