// SPDX-License-Identifier: Apache-2.0
import { describe, expect, it } from 'vitest';
import { unboundedResize as resize } from '../../../../../../src/control/healing/actions/resize/action.ts';
import type { ResizeParams } from '../../../../../../src/control/healing/actions/resize/size.ts';
import type { ActionFacts } from '../../../../../../src/control/healing/execute/action.ts';
import { dryRunAction } from '../../../../../../src/control/healing/execute/admission.ts';
import { refuse } from '../../../../../../src/offline/simulate/answers.ts';
import { actFacts, NOW } from '../../../safety/valid-input.ts';

const limited = (memory: string) => ({ resources: { limits: { memory } } });
const APP = { name: 'app', ...limited('256Mi') };
const OTHER = { name: 'proxy', ...limited('64Mi') };

interface Case {
  readonly spec?: object;
  readonly status?: object;
  readonly params?: ResizeParams;
  readonly history?: readonly object[];
}

const factsOf = ({ spec, status, params = {}, history = [] }: Case): ActionFacts<ResizeParams> => ({
  ...actFacts,
  history: history as ActionFacts['history'],
  params,
  rawTarget: {
    spec: { containers: [OTHER, APP], ...spec },
    status: { qosClass: 'Burstable', containerStatuses: [APP, OTHER], ...status },
  },
});

const objectionTo = (each: Case) =>
  resize.preconditions
    .map(({ objection }) => objection(factsOf(each)))
    .find((said) => said !== null);

const written = (each: Case): readonly string[] => {
  const intent = resize.intents(factsOf(each))[0]!;
  const target = { ...actFacts.target, workload: actFacts.workload.ref };
  const { body } = resize.request(intent, target, { ...intent, dryRun: false });
  return (body as readonly Record<'op' | 'path' | 'value', string>[])
    .filter(({ op }) => op !== 'test')
    .map(({ path, value }) => `${path} ${value}`);
};

const RAISE = { action: 'raiseLimit', open: true, actedAtMs: NOW, trial: { measure: 'Survival' } };
const LIMIT = '/spec/containers/1/resources/limits/memory';
const restartedFor = (resourceName: string): Case => ({
  spec: {
    containers: [
      OTHER,
      { ...APP, resizePolicy: [{ resourceName, restartPolicy: 'RestartContainer' }] },
    ],
  },
});

// bounds.test.ts has the bounds of the node and the namespace.
describe('resize', () => {
  it.each<[string, Case, string[]]>([
    ['by half', {}, [`${LIMIT} 384Mi`]],
    [
      'after the verification of a raise',
      { history: [{ ...RAISE, open: false }] },
      [`${LIMIT} 384Mi`],
    ],
    ['by what the policy says', { params: { byPercent: 10 } }, [`${LIMIT} 281Mi`]],
    ['to the ceiling at most', { params: { maxMemory: '0.3G' } }, [`${LIMIT} 286Mi`]],
    ['to the limit of the pod at most', { spec: limited('320Mi') }, [`${LIMIT} 320Mi`]],
    ['where only CPU would restart it', restartedFor('cpu'), [`${LIMIT} 384Mi`]],
    [
      'with the request of a Guaranteed pod',
      { status: { qosClass: 'Guaranteed' } },
      [`${LIMIT} 384Mi`, '/spec/containers/1/resources/requests/memory 384Mi'],
    ],
    [
      'of a native sidecar',
      {
        spec: { containers: [OTHER], initContainers: [APP] },
        status: { containerStatuses: [OTHER], initContainerStatuses: [APP] },
      },
      ['/spec/initContainers/0/resources/limits/memory 384Mi'],
    ],
  ])('raises the limit %s', (_, each, expected) => {
    expect(objectionTo(each)).toBeUndefined();
    expect(written(each)).toEqual(expected);
  });

  it.each<[string, Case]>([
    ['no memory limit of its own', { spec: { containers: [{ name: 'app' }], ...limited('1Gi') } }],
    ['is being verified', { history: [RAISE] }],
    ['would be restarted', restartedFor('memory')],
    ['needs Kubernetes 1.33', { status: { containerStatuses: [{ name: 'app' }] } }],
    ['is already being resized to 1Gi', { spec: { containers: [{ ...APP, ...limited('1Gi') }] } }],
    ['allows no increase', { params: { maxMemory: '256Mi' } }],
    ['allows no increase', { params: { maxMemory: '0Mi' } }],
  ])('objects: %s', (words, each) => {
    expect(objectionTo(each)).toContain(words);
  });

  it.each([{ byPercent: 0 }, { maxMemory: '512m' }, { maxMemory: '2GB' }])(
    'takes no %o',
    (params) => {
      expect(resize.params.safeParse(params).success).toBe(false);
    },
  );

  it('shows invariants the new limit', () => {
    expect(resize.predict(factsOf({}))[1]?.pods[0]?.containers[0]?.memoryLimitBytes).toBe(
      384 * 2 ** 20,
    );
  });

  it.each([
    [
      404,
      'the server could not find the requested resource',
      'refused',
      'this cluster has no pods/resize',
    ],
    [404, 'pods "web-1" not found', 'targetChanged', 'not found'],
    [422, 'Pod "web-1" is invalid: spec: Pod QOS Class may not change', 'refused', 'QOS'],
    [403, 'pods "web-1" is forbidden: exceeded quota: all', 'notAdmitted', 'quota'],
    [
      403,
      'pods "web-1" is forbidden: User "x" cannot patch resource "pods/resize"',
      'denied',
      'pods/resize',
    ],
  ])('tells what %i %s means', async (status, said, kind, words) => {
    const cluster = { send: () => Promise.resolve(refuse(status, '', said)) };
    const answer = await dryRunAction(resize, factsOf({}), {
      cluster,
      clock: { wallMs: () => NOW },
    });
    expect(answer).toMatchObject({ value: { kind, message: expect.stringContaining(words) } });
  });
});
