// SPDX-License-Identifier: Apache-2.0
// Which commits end the suspension of a revert.
import { expect, it } from 'vitest';
import { readInputs } from '../../../../src/control/gitops/sources/application-inputs.ts';
import { GitHistory } from '../../../model/git-history.ts';
import { memoryHosts } from '../../../model/memory-hosts.ts';

const VALUES = {
  mode: 'bad',
  log: 'info',
  target: 80,
  port: 80,
  image: 'web',
  replicas: 2,
  other: 'a',
};
type Values = Record<keyof typeof VALUES, unknown>;

const manifests = ({ target, port, image, replicas, other }: Values): string => `kind: Service
metadata:
  name: front
spec: { ports: [{ targetPort: ${target} }] }
---
kind: Service
metadata:
  name: other
spec: { selector: { app: ${other} } }
---
kind: Deployment
metadata:
  name: web
spec:
  replicas: ${replicas}
  template:
    spec:
      containers: [{ image: ${image}, ports: [{ containerPort: ${port} }], envFrom: [{ configMapRef: { name: settings } }] }]
`;
const withSettings = (values: Values): string =>
  `${manifests(values)}---\nkind: ConfigMap\nmetadata:\n  name: settings\ndata: { MODE: ${values.mode}, LOG: ${values.log} }`;

const LAYOUTS = {
  plain: (values: Values) => ({ 'all.yaml': withSettings(values) }),
  generated: (values: Values) => ({
    'all.yaml': manifests(values),
    'kustomization.yaml': `{ resources: [all.yaml], configMapGenerator: [{ name: settings, literals: [MODE=${values.mode}, LOG=${values.log}] }] }`,
  }),
  chart: (values: Values) => ({
    'Chart.yaml': 'name: shop',
    'values.yaml': JSON.stringify(values),
    'templates/all.yaml': withSettings(
      Object.fromEntries(Object.keys(values).map((key) => [key, `{{ .Values.${key} }}`])) as Values,
    ),
  }),
};
const SERVICE = { kind: 'Service', name: 'front' };
const SETTINGS = { kind: 'ConfigMap', name: 'settings', keys: ['MODE'] };
const WEB = { kind: 'Deployment', name: 'web' };

it.each([
  ['plain', [SERVICE], 'target port'],
  ['chart', [SERVICE], 'target'],
  ['plain', [SETTINGS], 'mode port image'],
  ['generated', [SETTINGS], 'mode port image'],
  ['chart', [SETTINGS], 'mode log port image'],
  ['generated', [{ ...SETTINGS, name: 'settings-7g2hk' }, WEB], 'mode log port image'],
  ['plain', [{ ...WEB, replicas: true }], 'mode log port image replicas'],
  ['chart', [{ ...WEB, replicas: true }], Object.keys(VALUES).join(' ')],
] as const)('%s, after a revert of %j: %s', async (layout, objects, expected) => {
  const history = new GitHistory();
  const subject = { ...WEB, namespace: 'shop', neighbours: [], objects: [...objects] };
  const digestOf = async (values: Values) => {
    const source = {
      url: 'https://git.test/shop',
      path: '',
      revision: history.add([], '', LAYOUTS[layout](values)),
    };
    return (await readInputs(memoryHosts(history), [source], subject))?.digest;
  };
  const [bad, fixes] = [await digestOf(VALUES), [] as string[]];
  for (const key of Object.keys(VALUES))
    if ((await digestOf({ ...VALUES, [key]: 'changed' })) !== bad) fixes.push(key);
  expect(fixes.join(' ')).toBe(expected);
});
