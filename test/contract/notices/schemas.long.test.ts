// SPDX-License-Identifier: Apache-2.0
// The payloads for Teams and PagerDuty, of every type of notification.
//
// Cards are checked against Microsoft's published schema; the message around a card has none. PagerDuty's schema is NOT
// the published file: that is in its repository PagerDuty/api-schema, and was found in no package. EVENT is written by
// hand from its reference/events-v2/openapiv3.json and the documented limits, and also refuses unknown fields.
import { Ajv, type ValidateFunction } from 'ajv';
import * as fc from 'fast-check';
import { beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { DECISION_RESULTS, INCIDENT_OUTCOMES, SEVERITIES } from '../../../src/api/incident.ts';
import { IMPACT_LEVELS } from '../../../src/base/domain/diagnosis/impact-level.ts';
import { formats } from '../../../src/control/notifications/formats/index.ts';
import type { Notification } from '../../../src/control/notifications/notification.ts';
import { LOST_UPDATE, POOL_DEADLOCK } from '../../fixtures/console/findings.ts';
import { MINUTE, Night } from '../../model/night.ts';
import { cardSchema } from './card-schema.ts';

const URL_OF_RECEIVER = 'http://receiver.test';
const ROUTING_KEY = 'k'.repeat(32);

const object = (properties: object, required: readonly string[]) =>
  ({ type: 'object', properties, required, additionalProperties: false }) as const;
const TEXT = { type: 'string', minLength: 1 };
const LINK = { type: 'string', format: 'uri' };
const KEYS = {
  routing_key: { type: 'string', minLength: 32, maxLength: 32 },
  dedup_key: { ...TEXT, maxLength: 255 },
};
const PAYLOAD = object(
  {
    summary: { ...TEXT, maxLength: 1_024 },
    source: TEXT,
    severity: { enum: ['critical', 'error', 'warning', 'info'] },
    timestamp: { type: 'string', format: 'date-time' },
    component: TEXT,
    group: TEXT,
    class: TEXT,
    custom_details: { type: 'object' },
  },
  ['summary', 'source', 'severity'],
);
const EVENT = {
  oneOf: [
    object({ ...KEYS, event_action: { const: 'resolve' } }, [...Object.keys(KEYS), 'event_action']),
    object(
      {
        ...KEYS,
        event_action: { const: 'trigger' },
        payload: PAYLOAD,
        client: TEXT,
        client_url: LINK,
        links: { type: 'array', items: object({ href: LINK, text: TEXT }, ['href']) },
      },
      ['routing_key', 'event_action', 'payload'],
    ),
  ],
};

const validators = {} as Record<'teams' | 'pagerduty', ValidateFunction>;

beforeAll(async () => {
  const ajv = new Ajv({
    strict: false,
    formats: {
      uri: (text) => URL.canParse(text),
      'uri-reference': (text) => URL.canParse(text, URL_OF_RECEIVER),
      'date-time': /^\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d(\.\d+)?(Z|[+-]\d\d:\d\d)$/,
    },
  });
  // It names draft 6, of which Ajv's draft 7 is a superset, but has the `id` of draft 4.
  const { $schema: _, id: __, ...card } = await cardSchema();
  const attachment = object(
    {
      contentType: { const: 'application/vnd.microsoft.card.adaptive' },
      contentUrl: { type: 'null' },
      content: { $ref: 'card', type: 'object', properties: { version: { const: '1.2' } } },
    },
    ['contentType', 'content'],
  );
  const attachments = { type: 'array', minItems: 1, items: attachment };
  validators.teams = ajv
    .addSchema(card, 'card')
    .compile(object({ type: { const: 'message' }, attachments }, ['type', 'attachments']));
  validators.pagerduty = ajv.compile(EVENT);
});

const errorsOf = (format: keyof typeof validators, json: string) =>
  validators[format](JSON.parse(json)) ? [] : validators[format].errors;

/** A new type does not compile until it is here. */
const TYPES = Object.keys({
  Found: true,
  Asked: true,
  Decided: true,
  Escalated: true,
  Killed: true,
  Suspended: true,
  Recurring: true,
  Worsened: true,
  Recovered: true,
  Relapsed: true,
  Resolved: true,
} satisfies Record<Notification['news'], true>) as Notification['news'][];

const text = fc
  .tuple(fc.string({ unit: 'binary' }), fc.constantFrom(1, 1, 300))
  .map(([some, times]) => some.repeat(times));
const name = fc.stringMatching(/^[a-z][a-z0-9-]{0,62}$/);
const some = <T>(each: fc.Arbitrary<T>) => fc.array(each, { maxLength: 5 });
const link = fc.constant('https://console.test/#/incidents/shop/leak-1?request=1&id=2');

const always = fc.record({
  id: name,
  severity: fc.constantFrom(...SEVERITIES),
  impactLevel: fc.constantFrom(...IMPACT_LEVELS),
  cluster: text,
  namespace: name,
  workload: fc.record({ kind: fc.constant('Deployment'), name }),
  foundBy: text,
  cause: fc.constantFrom('MemoryLeak', 'Race', 'QuorumAction', 'Test'),
  headline: text,
  summary: text,
  impact: text,
  response: text,
  todo: text,
  doing: text,
  commands: some(text),
  evidence: some(text),
  pods: some(name),
  incidents: some(name),
  isBack: fc.boolean(),
  startedAtMs: fc.integer({ min: 0, max: 4e12 }),
  endedAtMs: fc.constant(null),
  questions: some(
    fc.record({
      action: name,
      what: text,
      effect: text,
      warnings: some(text),
      until: text,
      approve: some(text),
      reject: some(text),
    }),
  ),
});
const sometimes = fc.record(
  {
    link,
    error: text,
    isTest: fc.boolean(),
    oomKills: fc.nat(),
    outcome: fc.constantFrom(...INCIDENT_OUTCOMES),
    concurrency: fc.subarray([POOL_DEADLOCK, LOST_UPDATE]),
    decisions: some(
      fc.record({
        decision: fc.constantFrom('Approve', 'Reject'),
        result: fc.constantFrom(...DECISION_RESULTS),
        approver: text,
        reason: text,
        what: text,
        outcome: text,
      }),
    ),
  },
  { requiredKeys: [] },
);

describe.each(['teams', 'pagerduty'] as const)('%s', (format) => {
  const address = {
    url: URL_OF_RECEIVER,
    ...(format === 'pagerduty' && { routingKey: ROUTING_KEY }),
  };

  it.each(TYPES)('gets a valid payload of type %s, whatever its texts', async (news) => {
    await fc.assert(
      fc.property(always, sometimes, (fields, more) => {
        const { body } = formats[format].post({ ...fields, ...more, news }, address, 'key', 0);
        expect(errorsOf(format, JSON.stringify(body))).toEqual([]);
      }),
      { numRuns: 40 },
    );
  });

  it('gets valid payloads from the operator, and a wrong field would be noticed', async () => {
    const night = new Night();
    onTestFinished(() => night.stop());
    night.consoleUrl = 'https://console.test';
    night.sendTo([{ name: 'receiver', [format]: address }]);
    night.lead();
    const approval = { deadline: '2030-01-01T00:00:00Z', approver: 'alice' };
    for (const step of [
      () => night.open('a'),
      () => night.ask('a'),
      () => night.ask('a', 'Failed', { approval }),
      () => night.close('a', 'Escalated'),
      () => night.close('a'),
    ]) {
      step();
      await night.clock.advance(11 * MINUTE);
    }
    const sent = night.bodies().map((body) => JSON.stringify(body));
    expect(sent.length).toBeGreaterThanOrEqual(4);
    expect(sent.flatMap((each) => errorsOf(format, each))).toEqual([]);
    const fields = { teams: ['inlines', 'weight', 'url'], pagerduty: ['summary', 'href', 'class'] };
    for (const field of fields[format])
      expect(errorsOf(format, sent[1]!.replace(`"${field}":`, '"wrong":')), field).not.toEqual([]);
  });
});
