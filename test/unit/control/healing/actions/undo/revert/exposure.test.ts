// SPDX-License-Identifier: Apache-2.0
import { expect, it } from 'vitest';
import {
  clausesText,
  present,
} from '../../../../../../../src/base/domain/actions/approval-case.ts';
import { differencesOf } from '../../../../../../../src/control/healing/actions/undo/revert/difference.ts';
import { editOf } from '../../../../../../../src/control/healing/actions/undo/revert/edits.ts';
import {
  exposureWarnings,
  settingsWarnings,
} from '../../../../../../../src/control/healing/actions/undo/revert/exposure.ts';

const TOKEN = 'hunter2';

const editBetween = (kind: string, healthy: object, live: object | null) =>
  editOf(
    {
      object: { kind, namespace: 'shop', name: 'web' },
      kinds: ['Settings'],
      keptPaths: [],
      namedPaths: ['spec', 'metadata.annotations'],
      healthy: { manifest: JSON.stringify(healthy) },
    } as never,
    live,
  );

const ingress = ({ paths = ['/'], port = 80, name = 'web', annotations = {}, ...spec } = {}) => {
  const backend = { service: { name, port: { number: port } } };
  const http = { paths: paths.map((path) => ({ path, backend })) };
  return { metadata: { annotations }, spec: { rules: [{ host: 'shop.test', http }], ...spec } };
};
const httpRoute = (rule: object = {}, spec: object = {}) => ({
  spec: { rules: [{ backendRefs: [{ name: 'web', port: 80 }], ...rule }], ...spec },
});
/** Both Services get requests, whichever of them serves `/admin`. */
const adminBy = (name: string) => ({
  spec: {
    rules: Object.entries({ '/': 'web', '/oauth': 'login', '/admin': name }).map(
      ([value, name]) => ({ matches: [{ path: { value } }], backendRefs: [{ name }] }),
    ),
  },
});
const to = (...backendRefs: readonly object[]) => httpRoute({ backendRefs });
const header = (value: string) => [{ name: 'X-Team', value }];
const filters = [{ requestHeaderModifier: { set: header(TOKEN) } }];
const tls = { tls: [{ hosts: ['shop.test'] }] } as object;
const service = (spec: object) => ({ spec: { ports: [{ port: 80 }], ...spec } });
const outside = { type: 'LoadBalancer' };

it.each<[string, string, object, object | null, string | undefined]>([
  ['a port', 'Ingress', ingress(), ingress({ port: 81 }), 'may'],
  ['removed TLS', 'Ingress', ingress(tls), ingress(), undefined],
  ['a deletion', 'Ingress', ingress(), null, 'opens'],
  ['a removed path', 'Ingress', ingress({ paths: ['/', `/${TOKEN}`] }), ingress(), 'opens'],
  ['added TLS', 'Ingress', ingress(), ingress(tls), 'opens'],
  ['an added path', 'Ingress', ingress(), ingress({ paths: ['/', '/admin'] }), 'may'],
  ['an annotation', 'Ingress', ingress(), ingress({ annotations: { allow: TOKEN } }), 'may'],
  ['a backend', 'Ingress', ingress(), ingress({ name: 'login' }), 'may'],
  ['a login before one path', 'HTTPRoute', adminBy('web'), adminBy('login'), 'may'],
  ['a login elsewhere', 'HTTPRoute', httpRoute(), to({ name: 'web', namespace: 'sso' }), 'may'],
  ['a removed backend', 'HTTPRoute', httpRoute(), to(), 'opens'],
  ['a weight of zero', 'HTTPRoute', httpRoute(), to({ name: 'web', weight: 0 }), 'opens'],
  ['a timeout', 'HTTPRoute', httpRoute(), httpRoute({ timeouts: { request: '1s' } }), undefined],
  ['an added filter', 'HTTPRoute', httpRoute(), httpRoute({ filters }), 'opens'],
  ['a narrower host', 'HTTPRoute', httpRoute(), httpRoute({}, { hostnames: ['a.test'] }), 'opens'],
  ['a gateway', 'HTTPRoute', httpRoute(), httpRoute({}, { parentRefs: [{ name: 'a' }] }), 'may'],
  ['a removed load balancer', 'Service', service(outside), service({}), 'opens'],
  ['an added load balancer', 'Service', service({}), service(outside), undefined],
  [
    'an allowlist',
    'Service',
    service(outside),
    service({ ...outside, loadBalancerSourceRanges: ['192.0.2.0/24'] }),
    'may',
  ],
])('says what the undo of %s does to access, and always asks', (_, kind, healthy, live, verb) => {
  const edit = editBetween(kind, healthy, live);
  const text = clausesText(exposureWarnings(edit, live));
  expect(text.split(' ')[2]).toBe(verb);
  expect(text).not.toContain(TOKEN);
  expect(present(settingsWarnings(edit, live))).toMatchObject([{ reason: 'OtherSettings' }]);
});

it.each<[string, object, object, string[]]>([
  ['Service', { ports: [{ port: 80 }] }, { ports: [{ port: 81 }] }, []],
  ['HorizontalPodAutoscaler', { maxReplicas: 5 }, { maxReplicas: 1 }, ['OtherSettings']],
  [
    'HorizontalPodAutoscaler',
    { maxReplicas: 1 },
    { maxReplicas: 5 },
    ['OtherSettings', 'ServiceGap'],
  ],
  ['Deployment', { strategy: { type: 'Recreate' } }, {}, ['OtherSettings', 'ServiceGap']],
])('gives the reasons to ask before a %s gets %j back', (kind, healthy, spec, reasons) => {
  const edit = editBetween(kind, { spec: healthy }, { spec });
  expect(present(settingsWarnings(edit, { spec })).map(({ reason }) => reason)).toEqual(reasons);
});

it('does not warn of a wrong port of an external Service', () => {
  const live = service({ ...outside, ports: [{ port: 81 }] });
  expect(present(exposureWarnings(editBetween('Service', service(outside), live), live))).toEqual(
    [],
  );
});

it("shows a route's backend in the table, and hides its headers", async () => {
  const rule = (name: string, value: string) =>
    httpRoute({ backendRefs: [{ name }], matches: [{ headers: header(value) }] });
  const edit = editBetween('HTTPRoute', rule('web', TOKEN), rule('other', 'x'));
  const [{ fields = [] } = {}] = await differencesOf([edit], async () => true);
  expect(fields).toContainEqual({ path: 'spec.rules[0].matches[0].headers[X-Team].value' });
  expect(JSON.stringify(fields)).toContain('name: web');
});
