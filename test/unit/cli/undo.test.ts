// SPDX-License-Identifier: Apache-2.0
// The checks of a rollback by the plugin. cluster/revert/plugin.test.ts runs them with the real Helm.
import { describe, expect, it } from 'vitest';
import { BUILT_IN_EDIT, refusalsOf, rulesFor } from '../../../src/cli/undo/bounds.ts';
import { expectConsent, previewLines, withoutSecrets } from '../../../src/cli/undo/consent.ts';
import { differencesOf, type Previewed } from '../../../src/cli/undo/preview.ts';
import { isWriteInBounds } from '../../../src/cli/undo/relay.ts';
import { revisionsFor } from '../../../src/cli/undo/revisions.ts';

/** @param resource such as `statefulsets.apps` */
const object = (effect: Previewed['effect'], resource: string, more = {}): Previewed => {
  const [plural = '', ...group] = resource.split('.');
  const kind = { secrets: 'Secret', ingresses: 'Ingress', services: 'Service' }[plural] ?? plural;
  const namespaced = !/^(cluster|namespaces|customresource)/.test(plural);
  const type = { group: group.join('.'), version: 'v1', resource: plural, kind, namespaced };
  const place = { namespace: namespaced ? 'shop' : '', name: 'web' };
  return { type, ...place, manifest: {}, effect, isOutOfBounds: false, ...more };
};

describe('the revisions', () => {
  const minute = (count: number): string => new Date(count * 60_000 + 1_000).toISOString();
  const pick = (statuses: string, wanted: object) =>
    revisionsFor(
      statuses
        .split(' ')
        .map((status, index) => ({ number: index + 1, status, beganMs: (index + 1) * 60_000 })),
      {
        release: 'shop',
        unrestorable: [],
        healthyBefore: minute(3),
        deployedAt: minute(3),
        ...wanted,
      },
    );
  const REFUSED = { refusal: expect.any(String) };

  it.each([
    ['by time', 'superseded superseded deployed', {}, { from: 3, to: 2 }],
    [
      'of two deploys',
      'superseded superseded deployed',
      { healthyBefore: minute(2) },
      { from: 3, to: 1 },
    ],
    ['after a failed upgrade', 'superseded deployed failed', {}, { from: 3, to: 2 }],
    [
      'past a failed one',
      'superseded failed deployed',
      { healthyRevision: 2, badRevision: 3 },
      { from: 3, to: 1 },
    ],
    ['not while one is pending', 'superseded deployed pending-upgrade', {}, REFUSED],
    ['not after a later one', 'superseded superseded superseded deployed', {}, REFUSED],
    ['not for another number', 'superseded superseded deployed', { badRevision: 2 }, REFUSED],
    ['not without a good one', 'failed failed deployed', {}, REFUSED],
  ])('are picked %s', (_, statuses, wanted, expected) => {
    expect(pick(statuses, wanted)).toEqual(expected);
  });
});

describe('the bounds', () => {
  const isRefused = (each: Previewed, edit?: typeof BUILT_IN_EDIT): boolean =>
    refusalsOf([each], { namespace: 'shop', edit }).length > 0;
  const ROLLOUTS = 'rollouts.argoproj.io';

  it.each([
    object('change', 'roles.rbac.authorization.k8s.io'),
    object('hook', 'rolebindings.rbac.authorization.k8s.io'),
    object('delete', 'networkpolicies.networking.k8s.io'),
    object('change', 'ciliumnetworkpolicies.cilium.io'),
    object('create', 'healingapprovals.homeostat.dev'),
    object('change', 'configmaps', { namespace: 'bank' }),
    object('delete', 'namespaces'),
    object('delete', 'customresourcedefinitions.apiextensions.k8s.io'),
    object('delete', 'persistentvolumeclaims'),
    object('hook', 'persistentvolumeclaims'),
    object('delete', 'statefulsets.apps'),
    object('change', 'statefulsets.apps', {
      live: { spec: { replicas: 5 } },
      after: {
        spec: { replicas: 3, persistentVolumeClaimRetentionPolicy: { whenScaled: 'Delete' } },
      },
    }),
    object('change', 'rolebindings.authorization.openshift.io'),
    object('delete', ROLLOUTS),
    object('change', 'secrets', {
      live: { metadata: { labels: { 'homeostat.dev/protected': 'true' } } },
    }),
  ])('refuse to $effect $type.resource, with any account', (each) => {
    expect([isRefused(each), isRefused({ ...each, effect: 'none' })]).toEqual([true, false]);
  });

  it('allow what `edit` allows, and more only to a given account', () => {
    const allowed = [object('change', 'statefulsets.apps'), object('delete', 'secrets')];
    expect(allowed.filter((each) => isRefused(each, BUILT_IN_EDIT))).toEqual([]);
    const rollout = object('change', ROLLOUTS);
    const verbs = ['*'];
    const aggregated = [{ apiGroups: ['argoproj.io'], resources: ['rollouts'], verbs }];
    expect([BUILT_IN_EDIT, aggregated, undefined].map((edit) => isRefused(rollout, edit))).toEqual([
      true,
      false,
      false,
    ]);
  });

  it('give the Role only the previewed objects', () => {
    const role = object('none', 'roles.rbac.authorization.k8s.io', { isOutOfBounds: true });
    expect(rulesFor([role, object('change', 'deployments.apps')], ['v1']).slice(2)).toEqual([
      {
        apiGroups: ['apps'],
        resources: ['deployments'],
        verbs: ['get', 'patch'],
        resourceNames: ['web'],
      },
    ]);
  });

  it.each([
    ['/apis/apps/v1/namespaces/shop/deployments/web', true],
    ['/api/v1/namespaces/shop/secrets', true],
    ['/api/v1/namespaces/shop', false],
    ['/api/v1/namespaces/bank/secrets/web', false],
    ['/api/v1/namespaces/shop/../bank/secrets', false],
    ['/apis/networking.k8s.io/v1/namespaces/shop/networkpolicies/web', false],
    ['/apis/rbac.authorization.k8s.io/v1/clusterroles/web', false],
  ])('let the relay write %s: %s', (path, expected) => {
    expect(isWriteInBounds(path, 'shop')).toBe(expected);
  });
});

describe('the preview', () => {
  it('shows values, except those of Secrets and credentials', () => {
    const [now, after] = ['hunter2-bad', 'hunter2-good'].map((key) => ({
      secret: { data: { key: btoa(key) } },
      pod: {
        image: `web:${key.length}`,
        args: ['--password', key],
        env: [{ name: 'DB_PASSWORD', value: key }],
      },
    }));
    const preview = [
      object('change', 'secrets', {
        live: now?.secret,
        manifest: after?.secret,
        differences: differencesOf(now?.secret, after?.secret),
      }),
      object('change', 'pods', { differences: differencesOf(now?.pod, after?.pod) }),
    ];
    const text = previewLines(preview).join('\n');
    for (const part of ['data.key', 'env[DB_PASSWORD].value', '"web:11" -> "web:12"', 'rotated'])
      expect(text).toContain(part);
    expect(text).not.toMatch(/hunter2|aHVudGVy/);
    expect(withoutSecrets(`hunter2-good ${btoa('hunter2-bad')}`, preview)).toBe('* *');
  });

  it('masks a value whose line breaks an error has escaped', () => {
    const manifest = { stringData: { file: 'user: shop\npassword: "hunter2"\n' } };
    const preview = [object('change', 'secrets', { manifest })];
    expect(withoutSecrets(JSON.stringify(manifest), preview)).not.toContain('hunter2');
  });

  const open = { spec: { rules: [{ host: 'shop.test', http: { paths: [{ path: '/' }] } }] } };
  const closed = { ...open, metadata: { annotations: { allowlist: '192.0.2.0/24' } } };
  it.each([
    object('create', 'ingresses.networking.k8s.io', { live: null, after: open }),
    object('create', 'services', { live: null, after: { spec: { type: 'LoadBalancer' } } }),
    object('delete', 'ingresses.networking.k8s.io', { live: closed }),
    // The dry run keeps what Helm 3 has added.
    object('change', 'ingresses.networking.k8s.io', {
      live: closed,
      after: closed,
      current: closed,
      manifest: open,
    }),
  ])('begins with what it does to access to $effect $type.kind', (each) => {
    expect(previewLines([object('change', 'pods'), each])[0]).toMatch(/^Warning: .* access/);
  });

  it.each([
    [{}, '--hooks'],
    [{ yes: true, hooks: 'run' }, '--force-conflicts'],
    [{ forceConflicts: true, hooks: 'run' }, '--yes'],
  ])('needs more than %o without a terminal', async (options, flag) => {
    const preview = [object('hook', 'jobs.batch'), object('change', 'pods', { conflicts: ['a'] })];
    await expect(expectConsent({ options }, preview, '')).rejects.toThrow(flag);
  });
});
