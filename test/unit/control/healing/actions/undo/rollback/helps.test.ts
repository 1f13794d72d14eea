// SPDX-License-Identifier: Apache-2.0
// Whether a rollback can help: what the previous template needs, what differs, and how a StatefulSet gets there.

import { describe, expect, it } from 'vitest';
import { readyReplicasIn } from '../../../../../../../src/base/domain/actions/healing.ts';
import { rollback } from '../../../../../../../src/control/healing/actions/undo/rollback/action.ts';
import type { RollbackParams } from '../../../../../../../src/control/healing/actions/undo/rollback/params.ts';
import type { ActionFacts } from '../../../../../../../src/control/healing/execute/action.ts';
import { listAt } from '../../../../../../../src/kubernetes/objects/raw-json.ts';
import { askedText } from '../../why-ask.ts';
import { released } from './released.ts';

type Facts = ActionFacts<RollbackParams>;
// biome-ignore lint/suspicious/noExplicitAny: objects of several kinds, as JSON
type Json = any;

/** Two releases with these pod specs; `container` is merged into the one container. */
const between = (previous: Json, present: Json = {}): Facts => {
  const facts = structuredClone(released());
  for (const [index, { container, ...spec }] of [previous, present].entries()) {
    const { template } = (listAt(facts.read, 'revisions')[index] as Json).spec;
    Object.assign(template.spec.containers[0], container);
    Object.assign(template.spec, spec);
  }
  return facts;
};

const reasonOf = (facts: Facts) =>
  rollback.preconditions.find(({ objection }) => objection(facts) !== null)?.reason ?? null;

/** Answers each lookup with the same object, as the API server would. */
const outcome = (facts: Facts, object: unknown): string => {
  const names = Object.keys(rollback.dependencies?.(facts) ?? {});
  const read = { ...facts, dependencies: Object.fromEntries(names.map((each) => [each, object])) };
  return reasonOf(read) ?? (askedText(rollback, read) ? 'approval' : 'go');
};

const WITH_KEY = { data: { k: '' } };
const source = (optional: boolean) => ({ name: 'old', optional });

/** Each way in which a pod reads a ConfigMap or Secret, and whether it names the key `k`. */
const usesOf = (field: 'configMap' | 'secret', optional = false): readonly [Json, boolean][] => {
  const ref = source(optional);
  const volume = field === 'secret' ? { secretName: 'old', optional } : ref;
  const items = [{ key: 'k', path: 'file' }];
  const envFrom = [{ [`${field}Ref`]: ref }];
  const env = [{ name: 'A', valueFrom: { [`${field}KeyRef`]: { ...ref, key: 'k' } } }];
  const volumeMounts = [{ name: 'v', subPath: 'k' }];
  return [
    [{ container: { envFrom } }, false],
    [{ container: { env } }, true],
    [{ initContainers: [{ envFrom }] }, false],
    [{ initContainers: [{ env }] }, true],
    [{ volumes: [{ [field]: volume }] }, false],
    [{ volumes: [{ [field]: { ...volume, items } }] }, true],
    [{ volumes: [{ name: 'v', [field]: volume }], container: { volumeMounts } }, true],
    [{ volumes: [{ projected: { sources: [{ [field]: { ...ref, items } }] } }] }, true],
  ];
};

describe('what only the previous template refers to', () => {
  it.each(usesOf('configMap'))('must exist: %j', (spec, hasKey) => {
    const answers = [WITH_KEY, { binaryData: { k: '' } }, {}, null, undefined];
    expect(answers.map((object) => outcome(between(spec), object))).toEqual([
      'go',
      'go',
      hasKey ? 'NoWayBack' : 'go',
      'NoWayBack',
      'approval',
    ]);
    expect(outcome(between(spec, spec), null)).toBe('go');
  });

  it.each([
    { serviceAccountName: 'old' },
    { volumes: [{ persistentVolumeClaim: { claimName: 'old' } }] },
  ])('must exist and not be terminating: %j', (spec) => {
    const answers = [{}, null, { metadata: { deletionTimestamp: 'now' } }, undefined];
    // Another identity or another volume needs approval even if it exists.
    expect(answers.map((object) => outcome(between(spec), object))).toEqual([
      'approval',
      'NoWayBack',
      'NoWayBack',
      'approval',
    ]);
  });

  it.each([
    ...usesOf('secret').map(([spec]) => spec),
    { imagePullSecrets: [{ name: 'old' }] },
    { volumes: [{ csi: { nodePublishSecretRef: { name: 'old' } } }] },
    { priorityClassName: 'old' },
    { runtimeClassName: 'old' },
    { resourceClaims: [{ resourceClaimTemplateName: 'old' }] },
  ])('is never read, and needs approval: %j', (spec) => {
    expect(rollback.dependencies?.(between(spec))).toEqual({});
    expect([between(spec), between(spec, spec)].map((each) => outcome(each, WITH_KEY))).toEqual([
      'approval',
      'go',
    ]);
  });

  it('may be missing if it is optional or built in', () => {
    const specs = usesOf('configMap', true).map(([spec]) => spec);
    for (const spec of [...specs, { serviceAccountName: 'default' }])
      expect(outcome(between(spec), null)).toBe('go');
    // It is not refused, but a key would go back.
    for (const [spec] of usesOf('secret', true))
      expect(outcome(between(spec), null)).toBe('approval');
  });

  it('includes a key, or a need, that the present template has dropped', () => {
    const [[whole], [key]] = usesOf('configMap') as Json;
    expect(outcome(between(key, whole), {})).toBe('NoWayBack');
    expect(outcome(between(whole, usesOf('configMap', true)[0]?.[0]), null)).toBe('NoWayBack');
  });

  it('is read in bounded number, and the rest is left to an approver', () => {
    const volumes = Array.from({ length: 99 }, (_, n) => ({ configMap: { name: `c${n}` } }));
    expect(Object.keys(rollback.dependencies?.(between({ volumes })) ?? {})).toHaveLength(32);
    expect(outcome(between({ volumes }), {})).toBe('approval');
  });
});

describe('the difference between the templates', () => {
  const variables = (...pairs: readonly string[]) => ({
    container: {
      image: 'same',
      env: pairs.map((pair) => ({ name: pair.split('=')[0], value: pair.split('=')[1] })),
    },
  });

  it.each([
    [variables('STAKATER_WEB_CONFIGMAP=1'), variables('STAKATER_WEB_CONFIGMAP=2')],
    [variables(), variables('RESTARTED_AT=now')],
    [variables('A=1', 'B=2'), variables('B=2', 'A=1')],
    [variables(), { ...variables(), terminationGracePeriodSeconds: 5 }],
    [{ container: { image: 'r:5/a:1@sha256:f' } }, { container: { image: 'r:5/a:2@sha256:f' } }],
  ])('cannot be the cause: %j, %j', (previous, present) => {
    expect(reasonOf(between(previous, present))).toBe('NoWayBack');
  });

  it.each([
    [variables('DEPLOY_TIMEOUT=1'), variables('DEPLOY_TIMEOUT=2')],
    [variables('A=1', 'B=$(A)'), variables('B=$(A)', 'A=1')],
    [variables(), { ...variables(), nodeSelector: { disk: 'slow' } }],
    [{ container: { image: 'a:1@sha256:e' } }, { container: { image: 'a:1@sha256:f' } }],
  ])('could be the cause: %j, %j', (previous, present) => {
    expect(reasonOf(between(previous, present))).toBeNull();
  });
});

const changed = (facts: Facts, change: (workload: Json, revisions: Json) => void): Facts => {
  const copy = structuredClone(facts);
  change(copy.read?.['workload'], copy.read?.['revisions']);
  return copy;
};
const changesOf = (facts: Facts): Json => JSON.parse(rollback.intents(facts)[0]?.body ?? '');

describe('a Deployment', () => {
  it.each([
    [true, 'OwnedByController'],
    [false, null],
  ])('with an owner of `controller: %s` gets %s, whatever `git` says', (controller, reason) => {
    const facts = changed({ ...released(), params: { git: 'Override' } }, ({ metadata }) => {
      metadata.ownerReferences = [{ kind: 'WebApp', name: 'web', uid: 'u', controller }];
    });
    expect(reasonOf(facts)).toBe(reason);
  });

  it.each([
    ['good', { op: 'replace', value: 'good' }],
    [undefined, { op: 'remove' }],
  ])('gets the change cause %s back', (cause, change) => {
    const facts = changed(released(), ({ metadata }, [previous]) => {
      metadata.annotations = { 'kubernetes.io/change-cause': 'bad', other: 'stays' };
      previous.metadata.annotations['kubernetes.io/change-cause'] = cause;
    });
    expect(changesOf(facts).slice(1)).toEqual([
      { ...change, path: '/metadata/annotations/kubernetes.io~1change-cause' },
    ]);
  });
});

describe('a StatefulSet', () => {
  const statefulSet = (updateStrategy: Json, pods: readonly string[], currentRevision = 'two') => {
    const { workload, target, ...facts } = changed(released(), (raw) => {
      Object.assign(raw, { spec: { ...raw.spec, updateStrategy }, status: { currentRevision } });
    });
    const partition = updateStrategy.rollingUpdate?.partition ?? 0;
    return {
      ...facts,
      target,
      workload: {
        ...workload,
        rollout: null,
        desiredReplicas: pods.length,
        ref: { ...workload.ref, kind: 'StatefulSet' },
        update: { ...workload.update, partition },
      },
      peers: pods
        .map((pod, ordinal) => ({
          ...target,
          name: `web-${ordinal}`,
          uid: `${ordinal}`,
          templateHash: pod.replace('!', ''),
          ready: !pod.endsWith('!'),
        }))
        .toReversed(),
    };
  };
  const ROLLING = { type: 'RollingUpdate' };

  it('gets the default partition where its pods would come back from the bad revision', () => {
    const added = (...given: Parameters<typeof statefulSet>) =>
      changesOf(statefulSet(...given)).slice(1);
    expect(added(ROLLING, ['two!'])).toEqual([
      { op: 'add', path: '/spec/updateStrategy/rollingUpdate', value: { partition: 0 } },
    ]);
    expect(added(ROLLING, ['one', 'two!'], 'one')).toEqual([]);
    expect(added({ ...ROLLING, rollingUpdate: { partition: 0 } }, ['two!'])).toEqual([]);
  });

  it('loses the stuck pods of any other revision, but none below its partition', () => {
    const pods = ['zero!', 'one!', 'half!', 'two', 'two!'];
    const intents = rollback.intents(
      statefulSet({ ...ROLLING, rollingUpdate: { partition: 1 } }, pods),
    );
    expect(intents.map(({ verb }) => verb)).toEqual(['revert', 'handBack', 'evict', 'evict']);
    expect(intents.slice(2).map(({ preconditions }) => preconditions.uid)).toEqual(['2', '4']);
  });

  it('is expected to lose all pods under Recreate', () => {
    const facts = statefulSet({ type: 'Recreate' }, ['two', 'two', 'two']);
    expect(rollback.predict(facts).map(readyReplicasIn)).toEqual([3, 0, 3]);
  });

  it('does not predict a pod for each of two billion replicas', () => {
    const facts = statefulSet({ type: 'Recreate' }, ['two', 'two', 'two']);
    const workload = { ...facts.workload, desiredReplicas: 2 ** 31 - 1 };
    expect(rollback.predict({ ...facts, workload }).at(-1)?.pods).toHaveLength(10_000);
  });
});
