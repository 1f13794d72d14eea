// SPDX-License-Identifier: Apache-2.0
// Plays what real etcd answered and counted to the whole loop, on a virtual clock.

import type { MemberAddress, QuorumAdapter } from '../../../src/base/domain/evidence/quorum.ts';
import type { MetricPoint } from '../../../src/base/domain/telemetry/metrics.ts';
import { PODS } from '../../../src/offline/simulate/api-server.ts';
import { ETCD, type QuorumWorld } from '../../model/quorum-world.ts';
import { CONTAINER } from '../../model/workload.ts';
import type { Frame } from '../../rig/lab/recording.ts';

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

export const replay = async (
  world: QuorumWorld,
  frames: readonly Frame[],
  afterFrame?: (atMs: number) => void,
): Promise<QuorumWorld> => {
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
    afterFrame?.(next.atMs);
  }
  return world;
};
