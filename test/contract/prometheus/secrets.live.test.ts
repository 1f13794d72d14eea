// SPDX-License-Identifier: Apache-2.0
/** The query for Helm's revisions and changed Secrets, on a real Prometheus. */
import { expect, it, onTestFinished } from 'vitest';
import { changeText } from '../../../src/base/domain/diagnosis/change.ts';
import { HttpApi } from '../../../src/ingestion/prometheus/http-api.ts';
import { SecretReader } from '../../../src/ingestion/prometheus/secret-reader.ts';
import { startPrometheus } from '../../rig/prometheus.ts';

const START_S = Date.UTC(2026, 0, 1) / 1_000;
const PLACES = [
  'namespace="shop"',
  'namespace="kube-system",exported_namespace="relayed"',
  'namespace="tenant",exported_namespace="forged"',
];
/** By name: its creation, and its version at each scrape. */
const SECRETS: Readonly<Record<string, readonly [createdS: number, ...versions: number[]]>> = {
  'sh.helm.release.v1.web.v1': [START_S - 86_400, 1, 9],
  'sh.helm.release.v1.web.v2': [START_S + 10, 0, 8],
  login: [START_S - 86_400, 2, 7],
  unchanged: [START_S - 86_400, 3, 3],
};

const history = ['kube_secret_created', 'kube_secret_metadata_resource_version'].flatMap((metric) =>
  PLACES.flatMap((place) =>
    Object.entries(SECRETS).flatMap(([secret, [createdS, ...versions]]) =>
      versions.flatMap((version, at) => {
        const value = metric === 'kube_secret_created' ? createdS : version;
        const labels = `${place},secret="${secret}",instance="a"`;
        return version === 0 ? [] : `${metric}{${labels}} ${value} ${START_S + 30 * at}`;
      }),
    ),
  ),
);

it('finds the new revision and the written Secret of each namespace that may be reported', async () => {
  const prometheus = await startPrometheus({ history: history.join('\n') });
  onTestFinished(() => prometheus.stop());
  const api = new HttpApi({ url: prometheus.url, access: '', headers: {} });
  onTestFinished(() => api.close());
  const reader = new SecretReader(api, { matchLabels: {}, trustedNamespaces: ['kube-system'] });
  const read = (afterS: number) =>
    reader.read(['shop', 'relayed', 'forged', 'tenant'], 1_000 * (START_S + afterS));
  expect(await read(5)).toEqual([]);
  const changes = await read(35);
  expect(changes.map(({ object }) => object.namespace)).toEqual([
    'shop',
    'shop',
    'relayed',
    'relayed',
  ]);
  expect(changes.slice(0, 2).map((each) => [changeText(each), each.earliestMs, each.atMs])).toEqual(
    [
      ['helm changed release web (revision from 1 to 2)', undefined, 1_000 * (START_S + 10)],
      ['Secret login was changed', 1_000 * START_S, 1_000 * (START_S + 30)],
    ],
  );
});
