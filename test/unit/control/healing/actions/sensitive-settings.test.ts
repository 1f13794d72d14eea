// SPDX-License-Identifier: Apache-2.0
// Each setting is put into every place where a setting can live. The expected reasons are model-labelled.
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { caseOf } from '../../../../../src/base/domain/actions/approval-case.ts';
import { rollback } from '../../../../../src/control/healing/actions/undo/rollback/action.ts';
import { sensitiveSettings } from '../../../../../src/control/healing/actions/undo/settings/sensitive-settings.ts';
import { changedInKey } from '../../../../../src/control/healing/actions/undo/settings/settings.ts';
import { listAt } from '../../../../../src/kubernetes/objects/raw-json.ts';
import { serviceObjects } from '../../../../rig/cascade/manifests.ts';
import type { Json } from '../../../../soak/cluster/objects.ts';
import { released } from './undo/rollback/released.ts';

type Change = readonly [words: string, before: string, now: string, reason: string | undefined];

const CHANGES: readonly Change[] = [
  ['db host', 'one', 'two', 'StoreAddress'],
  ['database name', 'one', 'two', 'StoreAddress'],
  ['spring datasource url', 'one', 'two', 'StoreAddress'],
  ['redis db', '0', '1', 'StoreAddress'],
  ['uploads bucket', 'one', 'two', 'StoreAddress'],
  ['ledger host', 'one', 'two', 'StoreAddress'],
  ['orders target', 'postgres://one/shop', 'postgres://two/shop', 'StoreAddress'],
  ['orders target', 'one:27017', 'two:27017', 'StoreAddress'],
  ['encryption key version', '1', '2', 'SecurityControl'],
  ['kms alias', 'one', 'two', 'SecurityControl'],
  ['cookie secret', 'one', 'two', 'SecurityControl'],
  ['auth enabled', 'false', 'true', 'SecurityControl'],
  ['require login', 'false', 'true', 'SecurityControl'],
  ['anonymous enabled', 'true', 'false', 'SecurityControl'],
  ['tls min version', '1.0', '1.3', 'SecurityControl'],
  ['ip allowlist', '0.0.0.0/0', '10.0.0.0/8', 'SecurityControl'],
  ['rbac mode', 'off', 'on', 'SecurityControl'],
  ['payments url', 'http://pay', 'https://pay', 'SecurityControl'],
  ['maintenance until', '1', '2', 'MayBeIntended'],
  ['site under maintenance', 'no', 'yes', 'MayBeIntended'],
  ['page size', '50', '0', undefined],
  ['log level', 'info', 'debug', undefined],
  ['db pool size', '10', '1', undefined],
  ['cache ttl', '60', '1', undefined],
  ['payments url', 'http://pay/v1', 'http://pay/v2', undefined],
  ['backend port', '8080', '8081', undefined],
  ['site author', 'one', 'two', undefined],
];

const upper = (words: readonly string[]) => words.join('_').toUpperCase();
const camel = (words: readonly string[]) =>
  words.join(' ').replaceAll(/ (.)/g, (_, first) => first.toUpperCase());

type Format = (words: readonly string[], value: string) => Record<string, string>;

const CONFIG_MAPS: Readonly<Record<string, Format>> = {
  key: (words, value) => ({ [upper(words)]: value }),
  yaml: (words, value) => ({
    'app.yaml': `${words.map((word, depth) => `${'  '.repeat(depth)}${word}:`).join('\n')} ${value}\ntls: true`,
  }),
  json: (words, value) => ({
    'app.json': JSON.stringify({
      tls: true,
      app: words.reduceRight<unknown>((inner, word) => ({ [word]: inner }), value),
    }),
  }),
  ini: ([section, ...rest], value) => ({
    'app.ini': `[tls]\non = 1\n[${section}]\n${rest.join('_')} = ${value}`,
  }),
  properties: (words, value) => ({ 'app.properties': `tls=true\n${words.join('.')}=${value}` }),
};

const variable = (words: readonly string[], value: string) => ({
  env: [{ name: upper(words), value }],
});

type Place = (spec: Json, words: readonly string[], value: string) => unknown;

const IN_TEMPLATE: readonly Place[] = [
  ({ containers }, words, value) => Object.assign(containers[0], variable(words, value)),
  ({ containers }, words, value) =>
    Object.assign(containers[0], { args: ['--tls', `--${words.join('-')}`, value] }),
  ({ containers }, words, value) =>
    Object.assign(containers[0], { command: ['sh', '-c', `serve --${camel(words)}=${value}`] }),
  ({ containers }, words, value) =>
    Object.assign(containers[0], variable(['opts'], `-Xmx1g -D${words.join('.')}=${value}`)),
  ({ containers }, words, value) => containers.push({ name: 'side', ...variable(words, value) }),
  (spec, words, value) =>
    Object.assign(spec, { initContainers: [{ name: 'init', ...variable(words, value) }] }),
];

const rollbackAfter = (edit: (spec: Json, isNew: boolean) => unknown, more: Json = {}) => {
  const facts = { ...released(), ...more };
  for (const [index, each] of listAt(facts.read, 'revisions').entries())
    edit((each as Json).spec.template.spec, index > 0);
  return caseOf(rollback.whyAsk?.(facts) ?? []);
};

it.each(CHANGES)('going back from %s = %s -> %s asks for %s', (name, before, now, reason) => {
  const [words, expected] = [name.split(' '), reason ? [reason] : []];
  for (const place of IN_TEMPLATE) {
    const { reasons } = rollbackAfter((spec, isNew) => place(spec, words, isNew ? now : before));
    expect(reasons, String(place)).toEqual(expected);
  }
  for (const [format, dataOf] of Object.entries(CONFIG_MAPS)) {
    const [a, b] = [dataOf(words, before), dataOf(words, now)];
    const exchanged = rollbackAfter(
      (spec, isNew) =>
        Object.assign(spec, {
          volumes: [{ name: 'conf', configMap: { name: isNew ? 'b' : 'a' } }],
        }),
      { dependencies: { 'ConfigMap/a': { data: a }, 'ConfigMap/b': { data: b } } },
    );
    const [key = ''] = Object.keys(a);
    const edited = sensitiveSettings(changedInKey({ configMap: 'web', key }, b[key], a[key]));
    expect([exchanged.reasons, caseOf(edited).reasons], format).toEqual([expected, expected]);
  }
});

it.each<[string, Json, Json]>([
  ['SecurityControl', { envFrom: [{ secretRef: { name: 'web-2' } }] }, {}],
  ['SecurityControl', { env: [{ name: 'A', valueFrom: { secretKeyRef: { name: 'b' } } }] }, {}],
  ['SecurityControl', { securityContext: { runAsNonRoot: true } }, {}],
  ['SecurityControl', {}, { serviceAccountName: 'web-2' }],
  ['SecurityControl', {}, { initContainers: [{ name: 'gate', image: 'oauth2-proxy:7' }] }],
  ['SecurityControl', {}, { volumes: [{ name: 'a', projected: { sources: [{ secret: {} }] } }] }],
  ['StoreAddress', {}, { volumes: [{ name: 'a', nfs: { server: 'two', path: '/' } }] }],
  ['StoreAddress', { env: [{ name: 'PGHOST', valueFrom: { configMapKeyRef: { key: 'b' } } }] }, {}],
])('asks for %s before it takes back %j %j', (reason, container, pod) => {
  const { reasons } = rollbackAfter(
    (spec, isNew) =>
      isNew && Object.assign(spec.containers[0], container) && Object.assign(spec, pod),
  );
  expect(reasons).toEqual([reason]);
});

it.each([{ failing: 0.3 }, { workMs: 2_000 }])("does not ask for the demo's release %j", (bad) => {
  const { reasons } = rollbackAfter((spec, isNew) => {
    const [deployment]: Json = serviceObjects({
      namespace: 'shop',
      name: 'checkout',
      endpoint: 'http://10.0.0.1:4318',
      version: isNew ? '1.1.0' : '1.0.0',
      defect: isNew ? bad : {},
    });
    Object.assign(spec, deployment.spec.template.spec);
  });
  expect(reasons).toEqual([]);
});

it('asks after a logged migration', () => {
  const migrationLogs = { migratedBy: 'web-1' };
  expect(rollbackAfter(() => {}, { migrationLogs }).reasons).toEqual(['Migration']);
});

it('quotes no value, whatever a file holds', async () => {
  await fc.assert(
    fc.property(fc.array(fc.string()), (lines) => {
      const file = [...lines, 'password: hunter2', 'url: mysql://hunter2'].join('\n');
      const changed = changedInKey({ configMap: 'web', key: 'app.conf' }, file, undefined);
      const { reasons, clauses } = caseOf(sensitiveSettings(changed));
      expect(reasons).toContain('SecurityControl');
      expect(JSON.stringify(clauses)).not.toContain('hunter2');
    }),
    { seed: 1 },
  );
});

// The faults are those of ankane/kms_encrypted#41 and libertymutual/herman#101. The manifests are made up.
it.each([
  ['records are written with a new kind of key', ['crypto', 'provider'], 'lockbox', 'kms'],
  ['the previous database login has been rotated', ['db', 'user'], 'app-1', 'app-2'],
])('asks before a rollback when %s', (_, words, before, now) => {
  const { reasons } = rollbackAfter(({ containers }, isNew) =>
    Object.assign(containers[0], variable(words, isNew ? now : before)),
  );
  expect(reasons).toEqual(['SecurityControl']);
});
