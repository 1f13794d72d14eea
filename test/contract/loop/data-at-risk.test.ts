// SPDX-License-Identifier: Apache-2.0
/** When mode Auto asks before it restarts a growing pod. Nobody answers, and no step gives room. */
import { expect, it, onTestFinished } from 'vitest';
import { PodLogs } from '../../model/pod-logs.ts';
import type { Json } from '../../soak/cluster/objects.ts';
import { leakStage } from './leak-stage.ts';
import type { RevertStage } from './revert-stage.ts';

const WITHOUT_RSS = { samples: (rss: number, cache: number) => ({ working_set: rss + cache }) };
const READS_LOGS = {
  prepare: (stage: RevertStage) => {
    stage.surroundings = { readPodLog: new PodLogs().read };
  },
};

const having = (container: object, volumes: readonly object[] = []) => ({
  adjust: ({ spec: { template } }: Json) => {
    Object.assign(template.spec.containers[0], container);
    template.spec.volumes = volumes;
  },
});

const writing = (mountPath: string, source: object = { emptyDir: {} }) =>
  having({ volumeMounts: [{ name: 'files', mountPath }] }, [{ name: 'files', ...source }]);

const calling = (name: string, value: string) => having({ env: [{ name, value }] });

const REDIS = having({ image: 'redis:8' });
const KAFKA = calling('EVENTS', 'kafka.messaging:9092');
const taking = (step: object) => ({ policy: { actions: [{ name: 'restart', ...step }] } });

/** Returns the reasons for which the first restart asks. */
const reasonsToAsk = async (options: Json, prepare?: (stage: RevertStage) => void) => {
  const { stage } = await leakStage({ replicas: 2, fullS: 400, approves: false, ...options });
  onTestFinished(() => stage.kill());
  prepare?.(stage);
  await stage.run(310, () => stage.action?.phase === 'AwaitingApproval' || stage.action?.actedAt);
  const [{ spec }] = stage.records;
  return spec.mode === 'Auto' ? [] : spec.approvalCase.reasons;
};

it.each([
  ['a StatefulSet', { kind: 'StatefulSet', replicas: 3 }],
  ['a known store without a volume', REDIS],
  ['a pod with files in an emptyDir', writing('/data')],
  ['a client of a broker that nothing observes', KAFKA],
  ['a client of an unknown broker', calling('MQTT_HOST', 'iot.example.com')],
])('asks for %s', async (_, options) => {
  expect(await reasonsToAsk(options)).toEqual(['DataAtRisk']);
});

it('asks if only the working set shows the growth', async () => {
  expect(await reasonsToAsk(WITHOUT_RSS)).toEqual(['SingleSource']);
});

it.each([
  ['DataAtRisk', KAFKA],
  ['SingleSource', WITHOUT_RSS],
])('asks for a rule too: %s', async (reason, options) => {
  const rule = taking({ restartWorkload: {}, triggers: ['leak'], mode: 'Auto' });
  expect(await reasonsToAsk({ ...rule, ...options })).toContain(reason);
});

it.each([
  ['a pod without data', {}],
  ['a store that the step allows', { ...REDIS, ...taking({ restart: { stateful: 'Allow' } }) }],
  ['a pod with scratch files', writing('/tmp')],
  ['a client of a broker whose log shows no errors', { ...KAFKA, ...READS_LOGS }],
  ['a client of another server', calling('PAYMENTS_URL', 'https://pay.example.com')],
  ['a pod that reports only its RSS', { samples: (rss: number) => ({ rss }) }],
])('restarts %s by itself', async (_, options) => {
  expect(await reasonsToAsk(options)).toEqual([]);
});

it('restarts by the working set alone after an OOM kill of another replica', async () => {
  const kill = ({ cluster }: RevertStage) => cluster.podsOf('web')[0]?.kill('OOMKilled', 137);
  expect(await reasonsToAsk(WITHOUT_RSS, kill)).toEqual([]);
});
