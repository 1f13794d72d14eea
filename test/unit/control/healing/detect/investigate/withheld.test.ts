// SPDX-License-Identifier: Apache-2.0
import { expect, it } from 'vitest';
import { NO_LOG_QUOTES } from '../../../../../../src/base/domain/cluster/marks.ts';
import { SavedObjects } from '../../../../../../src/cli/scan/saved-objects.ts';
import { withQuotedOutput } from '../../../../../../src/control/healing/detect/investigate/probes.ts';
import { investigationStatus } from '../../../../../../src/control/healing/detect/investigate/status.ts';
import { withholdsIn } from '../../../../../../src/control/healing/detect/investigate/withheld.ts';
import { QuoteMarks } from '../../../../../../src/offline/scan/quote-marks.ts';
import { scan } from '../../../../../../src/offline/scan/scan.ts';
import type { Json } from '../../../../../soak/cluster/objects.ts';
import { Namespaces, ONSET_MS, timeOf } from './namespace.ts';

const WEB = { kind: 'StatefulSet', namespace: 'shop', name: 'web', uid: 'web' };
const marked = (value: string) => ({ [NO_LOG_QUOTES]: value });

it.each([
  ['namespaces', 'shop', { annotations: marked('true') }, []],
  ['namespaces', 'shop', { labels: marked('False') }, []],
  ['namespaces', 'shop', { annotations: marked('false') }, ['StatefulSet/web', 'StatefulSet/db']],
  ['statefulsets', 'web', { annotations: marked('') }, []],
  ['statefulsets', 'db', { labels: marked('yes') }, ['StatefulSet/web']],
])('with a mark on %s %s, %j, quotes only %j', async (resource, name, marks, quoted) => {
  const own = new Namespaces().add('web', { env: { DB_HOST: 'db' } }).add('db');
  own.log('web-0', ['ERROR query timed out', 0]).log('db-0', ['ERROR disk is full', 0]);
  own.put(resource, { metadata: { name, ...marks }, spec: { replicas: 1 } });
  await own.clues('Error');
  const subject = { workload: WEB };
  const incident: Json = { metadata: { namespace: 'shop' }, spec: { subject } };
  const fault: Json = { symptoms: [{ subject, symptom: { sinceMs: ONSET_MS } }] };
  const { errors = [] } =
    investigationStatus(own.investigator.cluesOf, incident, fault, own.state) ?? {};
  expect(errors.map(({ errorClass }) => errorClass)).toEqual(['Timeout', 'NoSpace']);
  expect(errors.filter(({ line }) => line).map(({ workload }) => workload)).toEqual(quoted);
});

it('withholds the text of a namespace that the operator has not seen', () => {
  expect(withholdsIn(new Namespaces().state)({ ...WEB, namespace: 'other' })).toBe(true);
});

it.each([
  [{ metadata: { name: 'shop', annotations: marked('true') } }, true, 1],
  [{ metadata: { name: 'shop' } }, false, 0],
  [undefined, false, 1],
])('a scan that gets the Namespace %j withholds: %s', async (namespace, isWithheld, remarks) => {
  const unseen = new Map<string, string>();
  const marks = new QuoteMarks(unseen);
  await marks.readNamespaces({ list: async () => null, namespace: async () => namespace }, [
    'shop',
  ]);
  expect([marks.withholds(WEB), unseen.size]).toEqual([isWithheld, remarks]);
});

it('a scan withholds the log of a marked pod that has no owner', async () => {
  const terminated = { exitCode: 1, reason: 'Error', finishedAt: timeOf(-600) };
  const saved = new SavedObjects();
  saved.add({
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: { ...WEB, creationTimestamp: timeOf(-900), annotations: marked('true') },
    spec: { nodeName: 'node', restartPolicy: 'Never', containers: [{ name: 'app' }] },
    status: { phase: 'Failed', containerStatuses: [{ name: 'app', state: { terminated } }] },
  });
  saved.logs.set('shop/web/app', async () => 'ERROR okafor: disk is full');
  const report = await scan(saved, { nowMs: ONSET_MS, afterMs: 60_000, needs: [] });
  expect(report.problems).toMatchObject([{ log: ['NoSpace'] }]);
  expect(JSON.stringify(report)).not.toContain('okafor');
});

it.each([
  ["no space left for 'Okafor'", false, "no space left for '*'"],
  ["no space left for 'Okafor'", true, 'no space'],
  ['HTTP probe failed with statuscode: 503', true, 'HTTP probe failed with statuscode: 503'],
])('quotes the output %j of a probe', (output, isWithheld, shown) => {
  const event = { reason: 'Unhealthy', message: `Readiness probe failed: ${output}`, lastMs: 0 };
  expect(withQuotedOutput(event, () => isWithheld).message).toBe(
    `Readiness probe failed: ${shown}`,
  );
});
