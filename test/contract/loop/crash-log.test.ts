// SPDX-License-Identifier: Apache-2.0
import { expect, it, onTestFinished, vi } from 'vitest';
import { NO_LOG_QUOTES } from '../../../src/base/domain/cluster/marks.ts';
import { withLog } from '../../../src/cli/summary.ts';
import { factsOf } from '../../../src/control/incidents/text/facts.ts';
import { shortFormOf } from '../../../src/control/incidents/text/short-form.ts';
import { summaryOf } from '../../../src/control/incidents/text/summary.ts';
import { readLogEnd } from '../../../src/kubernetes/client/container-log.ts';
import type { Json } from '../../soak/cluster/objects.ts';
import { deployment, installed, upgrade } from './chart-stage.ts';
import { BAD, ours, RevertStage } from './revert-stage.ts';

const LOG = 'starting\nFATAL: ledger refuses password=zorbquux\n    at main (app.js:1)\nbye';

const formsOf = ({ server, records, clock }: RevertStage) => {
  const facts = factsOf(server.all(ours('incidents'))[0] as Json, records);
  return [shortFormOf, summaryOf].map((of) =>
    withLog(of(facts, { nowMs: clock.wallMs(), medium: 'screen' }), facts, 'homeostat'),
  );
};

const crashed = async (request?: (sent: Json) => Promise<string>, annotations?: Json) => {
  const output: unknown[] = [];
  const stage = await RevertStage.healthy({
    adjust: ({ metadata }: Json) => {
      metadata.annotations = { ...metadata.annotations, ...annotations };
    },
    prepare: (own: RevertStage) => {
      own.surroundings = {
        onOutput: (...more) => output.push(more),
        ...(request && { readLog: (from) => readLogEnd({ request }, from) }),
      };
    },
  });
  onTestFinished(() => stage.kill());
  await (await stage.misconfigure()).run(30);
  expect(stage.action.phase).toBe('AwaitingApproval');
  return { stage, output, logs: formsOf(stage).map(({ log }) => log) };
};

it('quotes the masked error of a crash in one field, which outlasts the pod', async () => {
  const request = vi.fn(async (_: Json) => LOG);
  const { stage, output, logs } = await crashed(request);
  const { crashLog, ...rest } = stage.incident;
  const line = 'FATAL: ledger refuses password=REDACTED';
  expect([crashLog?.line, ...logs]).toEqual([line, line, line]);
  expect(request.mock.calls).toMatchObject([
    [
      {
        path: `/api/v1/namespaces/shop/pods/${crashLog.pod}/log`,
        query: { container: 'app', previous: 'true' },
      },
    ],
  ]);
  await stage.decide();
  expect(stage.incident).toMatchObject({ state: 'Resolved', crashLog: { line } });
  expect(JSON.stringify([rest, stage.messages, stage.records, output])).not.toContain(
    'ledger refuses',
  );
});

it.each([
  ['is not to be read', undefined],
  ['is refused', vi.fn(() => Promise.reject(new Error('forbidden')))],
  ['never arrives', vi.fn(() => new Promise<string>(() => undefined))],
])('offers the fix, and a command for a log that %s', async (_, request) => {
  const { stage, logs } = await crashed(request);
  expect(stage.incident.crashLog).toBeUndefined();
  expect(logs[0]).toContain('homeostat scan -n shop');
  expect(request?.mock.calls.length ?? 0).toBeLessThanOrEqual(2);
});

it.each([
  ['chown: /data: Operation not permitted', ''],
  ["touch: cannot touch '/data/ready': Permission denied", '\nINFO shutting down'],
])('quotes %s', async (line, after) => {
  const { stage } = await crashed(async () => `INFO starting\n${line}${after}`);
  expect(stage.incident.crashLog.line).toBe(line);
});

it.each([
  [{}, 'ERROR cannot save "*": Permission denied'],
  [{ [NO_LOG_QUOTES]: 'ture' }, 'PermissionDenied'],
])('stores no data of a crash with %j', async (annotations, line) => {
  const log = async () => 'ERROR cannot save "Chidi Okafor": Permission denied';
  const { stage, output } = await crashed(log, annotations);
  expect(stage.incident).toMatchObject({ crashLog: { line } });
  expect(JSON.stringify([stage.incident, stage.messages, output])).not.toContain('Okafor');
});

it("advises Helm's command for a Helm upgrade of one image", async () => {
  const stage = await installed([deployment('api', '1', [])], { policy: { mode: 'Observe' } });
  onTestFinished(() => stage.kill());
  await upgrade(stage, [deployment('api', BAD, [])]).run(120);
  expect(formsOf(stage)[0]?.commands).toEqual(['helm history shop -n shop']);
});
