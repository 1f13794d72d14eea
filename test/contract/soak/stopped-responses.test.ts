// SPDX-License-Identifier: Apache-2.0
/** Good responses that stop, through the whole operator with the recommended policy. */
import { describe, expect, it } from 'vitest';
import { IS_LONG } from '../../length.ts';
import { drawEdge } from '../../soak/edge/draw.ts';
import { type Event, PROXY, type Service } from '../../soak/episode.ts';
import { play } from '../../soak/play.ts';

const [AT_S, FOR_S] = [170, 160];

const event = (label: string, size = 0, more?: Partial<Event>): Event => {
  const [kind = '', variant = ''] = label.split(' ');
  return {
    kind,
    variant,
    size,
    service: kind === 'bad-proxy' ? PROXY : 'wiki',
    atS: AT_S,
    forS: FOR_S,
    ...more,
  };
};

const [UPGRADE, NIGHT, DELETED] = [
  event('operation upgrade'),
  event('operation no-traffic'),
  event('bad-route deleted'),
];
const STOPPED = event('database stopped');
const RECREATE = { strategy: 'recreate', startS: 55 } as const;

/** What happens, the kind of the changed object, and the source with which it is a short test. */
const FAULTS: [string, Event[], string, string?][] = [
  ['a deleted Ingress', [DELETED], 'Ingress', 'metrics'],
  [
    'a deleted Ingress, across a restart',
    [DELETED, event('operator-restart without-baselines', 0, { atS: 275, forS: 10 })],
    'Ingress',
    'spans',
  ],
  ['another class', [event('bad-route class')], 'Ingress'],
  ['another host', [event('denial host')], 'Ingress', 'spans'],
  ['a middleware that does not exist', [event('denial middleware', 404)], 'Ingress'],
  ['a redirect loop', [event('denial middleware', 308)], 'Ingress'],
  ['a proxy without routes', [event('bad-proxy no-routes')], 'Deployment', 'metrics'],
  ['an allow list that sees no client', [event('bad-proxy allow-list')], 'Service'],
];

const CONTROLS: [string, Event[], Partial<Service>?, string?][] = [
  ['a scanner after an upgrade', [UPGRADE, event('operation scanner')]],
  [
    'a night after an upgrade, with a scanner',
    [event('operation scanner', 0, { atS: 1, forS: 400 }), UPGRADE, NIGHT],
  ],
  [
    'a night after an upgrade of the proxy',
    [{ ...UPGRADE, service: PROXY }, NIGHT, { ...NIGHT, service: 'forum' }],
  ],
  ['a move to another controller', [event('bad-route class'), NIGHT]],
  ['a scaling to zero for the night', [STOPPED, NIGHT]],
  ['an uninstall', [event('denial uninstall')]],
  [
    'a Recreate that also edits the Ingress',
    [UPGRADE, event('denial middleware')],
    RECREATE,
    'spans',
  ],
];

/** These are no stop, but a shift. */
const WARNINGS: [string, Event[], undefined?, string?][] = [
  ['a rate limit', [event('denial middleware', 429)]],
  ['denials without a change', [event('denial expired-token', 403)], undefined, 'spans'],
  ['redirects that no probe confirms', [event('denial expired-token', 302)]],
];

describe.each([
  ['metrics', 0],
  ['spans', 1],
])('from %s', (source, seed) => {
  const recordOf = async (events: Event[], seconds: number, wiki?: Partial<Service>) => {
    const base = drawEdge(seed);
    const proxy = { ...base.services[0]!, replicas: 1 };
    const application = (name: string): Service => ({
      ...proxy,
      name,
      rps: 1,
      setup: { ...proxy.setup!, namespace: name, hasChecksum: true },
    });
    const { recorder } = await play({
      ...base,
      approverS: null,
      edge: { ...base.edge!, proxy: undefined, allowEmptyServices: false, addRoutersLabels: false },
      intervals: { ...base.intervals, scrapeS: 15 },
      services: [proxy, { ...application('wiki'), ...wiki }, application('forum')],
      events,
      seconds,
    });
    return recorder;
  };
  const isRun = (row: readonly unknown[]): boolean => IS_LONG || row[3] === source;

  for (const [name, events, kind] of FAULTS.filter(isRun))
    it(`reports ${name} to its owner, until it is undone`, async () => {
      const { incidents, records, pages } = await recordOf(events, AT_S + FOR_S + 150);
      const owner = events[0]!.service;
      const { status } = incidents.findLast(({ atS }) => atS < AT_S + FOR_S)?.object ?? {};
      expect(new Set(incidents.map(({ object }) => object.metadata.uid)).size).toBe(1);
      expect(status?.outage).toMatchObject({ reason: 'ResponsesStopped', workload: owner });
      expect(status?.changes?.filter(({ suspect }) => suspect)).toMatchObject([{ kind }]);
      expect(status?.diagnosis?.advice).toMatch(
        new RegExp(`: helm rollback \\S+ REVISION -n ${owner}$`),
      );
      expect(status?.summary?.todo).toMatch(/helm rollback|homeostat approve/);
      expect(JSON.stringify(status)).not.toMatch(owner === PROXY ? /wiki|forum/ : /forum/);
      expect(records.filter(({ object }) => object.status?.actedAt)).toEqual([]);
      expect(pages.map(({ namespace }) => namespace)).toEqual([owner]);
      expect(
        incidents.find(({ object }) => object.status?.state === 'Resolved')?.atS,
      ).toBeGreaterThan(AT_S + FOR_S);
    });

  for (const [variant, status, resource] of (
    [
      ['image', 404, 'deployments', 'metrics'],
      ['setting', 302, 'configmaps'],
      ['image', 403, 'deployments', 'metrics'],
      ['setting', 401, 'configmaps', 'spans'],
    ] as const
  ).filter(isRun))
    it(`asks to undo the ${variant} after which requests get ${status}`, async () => {
      const atS = 330;
      const { records } = await recordOf(
        [event(`denial ${variant}`, status, { atS })],
        atS + FOR_S - 10,
      );
      const { spec } =
        records.find((each) => each.object.status?.phase === 'AwaitingApproval')?.object ?? {};
      expect(spec?.revert?.objects).toContainEqual(expect.objectContaining({ resource }));
      expect(spec?.approvalReason).toContain(`${status}`);
      expect(spec?.approvalCase?.reasons).toContain('MayBeIntended');
    });

  if (IS_LONG || source === 'spans')
    it('reports redirects without a change if the probe gets them too', async () => {
      const { incidents, records } = await recordOf([event('denial setup-page', 302)], AT_S + 110);
      expect([incidents.at(-1)?.object.status?.outage?.reason, records]).toEqual([
        'ResponsesStopped',
        [],
      ]);
    });

  if (IS_LONG || source === 'metrics')
    it('does not take over from an outage that the objects explain', async () => {
      const { incidents } = await recordOf([event('bad-route backend')], AT_S + FOR_S + 60);
      expect(
        new Set(incidents.flatMap(({ object }) => object.status?.outage?.reason ?? [])),
      ).toEqual(new Set(['RouteBackend']));
    });

  it('reports a scaling to zero, although no series of its Service counts the rejections', async () => {
    const { incidents } = await recordOf([STOPPED], AT_S + FOR_S - 10);
    expect(incidents.at(-1)?.object.status?.outage).toMatchObject({ reason: 'ScaledToZero' });
  });

  for (const [name, events] of WARNINGS.filter(isRun))
    it(`at most warns of ${name}`, async () => {
      const { incidents, records, pages } = await recordOf(events, AT_S + FOR_S);
      const reasons = incidents.flatMap(({ object }) => object.status?.outage?.reason ?? []);
      expect([reasons.filter((each) => each !== 'ResponsesShifted'), records, pages]).toEqual([
        [],
        [],
        [],
      ]);
    });

  for (const [name, events, wiki] of CONTROLS.filter(isRun))
    it(`opens nothing for ${name}`, async () => {
      const { incidents } = await recordOf(events, AT_S + FOR_S, wiki);
      expect(incidents.map(({ object }) => object.status?.cause)).toEqual([]);
    });
});
