// SPDX-License-Identifier: Apache-2.0
/** What people read about a cache that is given room. */
import { expect, it } from 'vitest';
import { incidentDetail } from '../../../src/console/views/incident.ts';
import { faultRows } from '../../../src/console/views/incident-list.ts';
import { stateOf } from '../../../src/console/views/workload-state.ts';
import { factsOf } from '../../../src/control/incidents/text/facts.ts';
import { shortFormOf } from '../../../src/control/incidents/text/short-form.ts';
import { parseReceivers } from '../../../src/control/notifications/receivers.ts';
import { guardedActions } from '../../../src/control/registered.ts';
import type { Json } from '../../soak/cluster/objects.ts';
import { leakStage } from './leak-stage.ts';
import { ours } from './revert-stage.ts';

const RECEIVERS = parseReceivers(`receivers:
  - { name: chat, slack: { url: "http://chat.test" } }
  - { name: pager, minSeverity: error, pagerduty: { routingKey: ${'a'.repeat(32)} } }`);

const SETTINGS = {
  program: 'kubectl homeostat',
  version: '',
  operatorNamespace: 'homeostat',
  scope: null,
  traceUrl: null,
  actions: guardedActions,
};

/** The names of objects, and the detector, are identifiers. */
const leaksIn = (value: unknown): readonly string[] =>
  JSON.stringify(value)
    .replace(/[\w-]*memory-?leak[\w-]*/gi, '')
    .match(/.{0,80}leak.{0,60}/gi) ?? [];

const viewsOf = (incident: Json, actions: readonly Json[], nowMs: number) => {
  const reading = { nowMs, medium: 'screen' } as const;
  const page = { incident, actions: { value: actions }, series: null, workloads: [], reading };
  const involvements = [{ incident, role: 'rootCause', isSubject: true }];
  const state = { coverage: null, involvements, unfixed: [], invariants: [], holds: [] };
  return [
    shortFormOf(factsOf(incident, actions), reading, SETTINGS.program),
    faultRows([incident], { actionsOf: () => actions, reading }),
    incidentDetail({ ...page, skippedGuards: {} } as Json, SETTINGS),
    stateOf({ ...state, actions, isCertain: true, nowMs } as Json),
  ];
};

it.each(['Auto', 'Approve'])('nothing calls a cache a leak, or pages, in %s', async (mode) => {
  const [posts, events]: [unknown[], unknown[]] = [[], []];
  const { stage } = await leakStage({
    replicas: 1,
    top: 0.95,
    steps: [{ name: 'room', resize: { byPercent: 100 }, mode }],
    adjust: ({ spec }: Json) =>
      Object.assign(spec.template.spec.containers[0].resources.limits, { cpu: '1' }),
  });
  const post = async (message: unknown) => {
    posts.push(message);
    return { kind: 'taken', body: '' } as const;
  };
  // A line of the log begins with its text.
  const onOutput = (...output: unknown[]) => typeof output[0] !== 'string' && events.push(output);
  stage.surroundings = { notifier: { receivers: async () => RECEIVERS, post }, onOutput };
  stage.kill({ savesCheckpoint: true });
  const said = new Set<string>();
  for (let round = 0; round < 140; round += 1) {
    await stage.run(10);
    for (const incident of stage.server.peek(ours('incidents')) as Json[]) {
      const views = viewsOf(incident, stage.records, stage.clock.wallMs());
      for (const text of leaksIn([incident.status, views])) said.add(text);
    }
  }
  expect(stage.incident.reason).toBe('LeveledOff');
  expect([...said, ...leaksIn(events), ...leaksIn(posts)]).toEqual([]);
  expect(events.length).toBeGreaterThan(0);
  expect(posts.length).toBeGreaterThan(0);
  expect(JSON.stringify(posts)).not.toContain('event_action');
});
