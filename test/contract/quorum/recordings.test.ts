// SPDX-License-Identifier: Apache-2.0
// What real etcd answered and counted during each fault of the lab, replayed before the whole loop on a virtual clock.
// The recorded group does not react, so only the first move is judged.
import { expect, it } from 'vitest';
import type { MetricPoint } from '../../../src/base/domain/metrics.ts';
import type { MemberAddress, QuorumAdapter } from '../../../src/base/domain/quorum.ts';
import { PODS } from '../../../src/offline/simulate/api-server.ts';
import { ETCD, QuorumWorld } from '../../model/quorum-world.ts';
import { CONTAINER } from '../../model/workload.ts';
import { type Frame, type Recording, readRecording } from '../../rig/lab/recording.ts';
import { FAULTS } from '../../rig/lab/scenarios.ts';

/** Reads scrapes as the receiver hands them on: a counter by its growth. */
const scraperOf = ({ server, clock }: QuorumWorld) => {
  const last = new Map<string, { value: number; timeMs: number }>();
  return (line: string, podName: string): readonly MetricPoint[] => {
    const [name = '', figure] = line.split(' ');
    const now = { value: Number(figure), timeMs: clock.wallMs() };
    const podUid = server.find(PODS, { ...ETCD, name: podName })!.metadata.uid;
    const series: MetricPoint['series'] = {
      claim: { podUid, podName, namespace: ETCD.namespace, container: CONTAINER },
      scope: 'container',
      sender: '',
      instance: '',
      quantity: name.split('{')[0] as MetricPoint['series']['quantity'],
      attributes: [...name.matchAll(/(\w+)="(\w*)"/g)].map(([, key, value]) => [key!, value!]),
    };
    if (!series.quantity.endsWith('_total')) return [{ kind: 'level', series, ...now }];
    const before = last.get(podName + name);
    last.set(podName + name, now);
    return before === undefined
      ? []
      : [
          {
            kind: 'increment',
            series,
            ...now,
            fromMs: before.timeMs,
            value: now.value - before.value,
          },
        ];
  };
};

const replay = async ({ frames, cast }: Recording): Promise<QuorumWorld> => {
  const world = new QuorumWorld(cast.observer, {});
  const scrape = scraperOf(world);
  let frame = frames[0]!;
  const answer = async <Key extends 'view' | 'membership' | 'proof'>(
    key: Key,
    { host }: MemberAddress,
    signal: AbortSignal,
  ): Promise<Frame['members'][number][Key]> => {
    const said = frame.members[Number(host.at(-1))]![key];
    if (said.kind === 'silent') await world.clock.sleep(60_000, signal);
    return said;
  };
  Object.assign(world.etcd.adapter, {
    view: (at, signal) => answer('view', at, signal),
    membership: (at, _, signal) => answer('membership', at, signal),
    proveCommit: (at, signal) => answer('proof', at, signal),
  } satisfies Partial<QuorumAdapter>);
  for (const next of frames) {
    await world.clock.advance(next.atMs - frame.atMs);
    frame = next;
    world.operator.hear(
      [],
      next.members.flatMap(({ metrics }, member) =>
        metrics.flatMap((line) => scrape(line, `etcd-${member}`)),
      ),
    );
  }
  return world;
};

const cases = [...FAULTS]
  .filter(([fault]) => /^S\d$/.test(fault))
  .map(([fault, scenario]) => ({ fault, size: 3, ...scenario }));

it.each(cases)('$fault of $size, $what: $verdict', async ({ fault, size, verdict, needsMove }) => {
  const recording = readRecording(fault, size);
  const { status, verdicts } = await replay(recording);
  expect(status.verdict, JSON.stringify(status)).toBe(verdict);
  expect([...verdicts].filter((each) => ![undefined, 'Unknown', 'Healthy'].includes(each))).toEqual(
    [verdict],
  );
  expect(status.moves[0]?.to).toBe(needsMove && `etcd-${recording.cast.rest[0]}`);
});
