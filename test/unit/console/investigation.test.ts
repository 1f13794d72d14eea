// SPDX-License-Identifier: Apache-2.0
import { expect, it } from 'vitest';
import type { HealingAction } from '../../../src/api/healing-action.ts';
import type { IncidentStatus } from '../../../src/api/incident.ts';
import type { IncidentInvestigation } from '../../../src/api/incident-investigation.ts';
import { TOOLS } from '../../../src/cli/mcp/tools.ts';
import { investigationView } from '../../../src/console/views/investigation.ts';
import { changedFields } from '../../../src/console/views/request-fields.ts';
import { fixedReader, SETTINGS } from '../../fixtures/console/fixed-reader.ts';
import { StoredRequest } from '../../fixtures/console/stored-request.ts';

const uses = (client: string, host: string, state = 'Ready') => ({
  workload: `Deployment/${client}`,
  host,
  server: `Deployment/${host}`,
  sources: [{ type: 'Setting', name: 'HOST' }],
  state,
});
const errorOf = (line: string) => ({
  workload: 'Deployment/web',
  container: 'app',
  errorClass: 'ConnectionRefused',
  line,
  history: 'New',
  pods: ['web-1'],
  continues: true,
  cleanPods: 0,
});
const investigation: IncidentInvestigation = {
  since: '2026-03-01T10:00:00Z',
  errors: [errorOf('connect ECONNREFUSED 10.0.0.7')],
  probes: [],
  fullClaims: [],
  dependencies: [
    uses('web', 'cache', 'Down'),
    uses('web', 'pool'),
    uses('pool', 'db', 'Down'),
    uses('db', 'web'),
  ],
  checked: [{ workload: 'Deployment/web', what: 'Logs', result: 'Read', pods: 1 }],
};

it.each([
  ['db', ['web>pool', 'pool>db'], 3],
  ['other', [], 5],
  ['web', [], 5],
])('leads to %s only if that backend is the cause', (name, path, checked) => {
  const status = { investigation, diagnosis: { cause: { name } } } as IncidentStatus;
  const view = investigationView(status);
  expect(view?.path.map(({ from, to }) => `${from}>${to}`)).toEqual(path);
  expect([view?.errors.length, view?.checked.length]).toEqual([1, checked]);
});

it('gives get_incident the same facts, without the line of the log', async () => {
  const stored = new StoredRequest('rollback-approval');
  Object.assign(stored.incident!.status, { investigation });
  const { extras } = await stored.view('incident');
  const source = async () => ({ reader: fixedReader(stored.objects), settings: SETTINGS });
  const tool = TOOLS.find(({ name }) => name === 'get_incident')!;
  const { namespace, name } = stored.link;
  const result = await tool.run({ namespace, name } as never, { source } as never);
  expect(extras?.investigation?.errors).toMatchObject([{ quote: investigation.errors[0]?.line }]);
  expect(result).toMatchObject({
    investigation: { ...extras?.investigation, errors: [extras?.investigation?.errors[0]?.text] },
  });
  expect(JSON.stringify(result)).not.toContain('10.0.0.7');
});

const POD = 'spec.template.spec.';
const PATHS = [
  'data.SECRET',
  `${POD}containers[app].image`,
  'data.POOL_SIZE',
  `${POD}nodeSelector`,
];

it.each([
  [{}, ['image', 'POOL_SIZE', 'nodeSelector', 'SECRET'], 0],
  [{ outage: { reason: 'AffinityUnmet' } }, ['nodeSelector', 'image', 'POOL_SIZE', 'SECRET'], 1],
  [
    { investigation: { errors: [errorOf('Error: POOL_SIZE must be a number')] } },
    ['POOL_SIZE', 'image', 'nodeSelector', 'SECRET'],
    1,
  ],
])(
  'puts first the field that explains %j, and last one without values',
  (status, order, marked) => {
    const object = { kind: 'Deployment', name: 'web' };
    const { record } = new StoredRequest('restart-approval');
    const revert = { fields: PATHS.map((path) => ({ ...object, path })) };
    const fields = PATHS.slice(1).map((path) => ({ path, now: 'a', after: 'b' }));
    const rows = changedFields(
      { ...record, spec: { ...record.spec, revert } } as unknown as HealingAction,
      {
        values: [{ ...object, lines: [], fields }],
        status: status as IncidentStatus,
      },
    );
    expect(rows.map(({ path }) => path.split('.').at(-1))).toEqual(order);
    expect(rows.filter(({ explainsError }) => explainsError)).toHaveLength(marked);
  },
);

it('keeps the table of values after the fix, and not after it was undone', async () => {
  const stored = new StoredRequest('rollback-approval');
  const pending = await stored.view('incident');
  const fields = pending.incident.value?.approvals[0]?.fields;
  expect([fields?.length, pending.extras?.fix]).toEqual([expect.any(Number), undefined]);
  stored.write({ phase: 'Succeeded', actedAt: stored.at(0), finishedAt: stored.at(600) });
  expect((await stored.view('incident')).extras?.fix).toMatchObject({ isApplied: true, fields });
  expect((await stored.write({ phase: 'Undone' }).view('incident')).extras?.fix).toBeUndefined();
});
