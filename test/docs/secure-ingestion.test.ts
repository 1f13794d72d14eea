// SPDX-License-Identifier: Apache-2.0
/** The list of senders in the page is one that the operator takes. */
import { describe, expect, it } from 'vitest';
import { parse } from 'yaml';
import { createReceiverCounters } from '../../src/ingestion/otlp/server/counters.ts';
import { readSenderList } from '../../src/ingestion/otlp/trust/sender-list.ts';
import { flatCounters } from '../../src/operator/threads/telemetry-counters.ts';
import { codeBlocks, textOf } from './markdown.ts';

const page = textOf('docs/howto/secure-ingestion.md');

/** The part of a pod that the page shows. */
interface Pod {
  readonly containers: readonly {
    readonly volumeMounts: readonly { readonly name: string; readonly mountPath: string }[];
  }[];
  readonly volumes: readonly {
    readonly name: string;
    readonly projected: {
      readonly sources: readonly {
        readonly serviceAccountToken: { readonly audience: string; readonly path: string };
      }[];
    };
  }[];
}

describe('docs/howto/secure-ingestion.md', () => {
  it('shows a list of senders that is understood', async () => {
    const block = codeBlocks(page).find(({ body }) => body.startsWith('senders:'));
    const list = await readSenderList('/senders.yaml', (path) =>
      Promise.resolve(
        Buffer.from(path === '/senders.yaml' ? (block?.body ?? '') : 'a-token-of-some-length'),
      ),
    );
    expect(list.senders.map(({ sender }) => sender)).toEqual([
      { name: 'shop-collector', speaksFor: ['shop', 'shop-staging'] },
      { name: 'gateway', speaksFor: '*' },
      { name: 'node-agent', speaksFor: '*' },
    ]);
    expect(list.trustDomain).toBe('cluster.local');
  });

  it('shows a volume, a Collector and a list that agree on the ServiceAccount token', async () => {
    const shown = <Block>(start: string): Block =>
      parse(codeBlocks(page).find(({ body }) => body.startsWith(start))?.body ?? '') as Block;
    const list = await readSenderList('/senders.yaml', () =>
      Promise.resolve(Buffer.from(JSON.stringify(shown('serviceAccounts:')))),
    );
    expect(list.senders).toMatchObject([
      { proofs: { serviceAccount: 'homeostat-system/homeostat-node-collector' } },
    ]);
    const { containers, volumes } = shown<Pod>('containers:');
    const mount = containers[0]?.volumeMounts[0];
    const volume = volumes.find(({ name }) => name === mount?.name);
    const source = volume?.projected.sources[0]?.serviceAccountToken;
    expect(source?.audience).toBe(list.serviceAccounts?.audience);
    expect(shown('exporters:')).toMatchObject({
      exporters: { otlp_grpc: { auth: { authenticator: 'bearertokenauth' } } },
      extensions: { bearertokenauth: { filename: `${mount?.mountPath}/${source?.path}` } },
    });
  });

  it('names only counters that exist', () => {
    const counters = createReceiverCounters();
    counters.tls.notAfterSeconds = 1;
    const known = Object.keys(flatCounters({ receiver: counters }));
    const named = [...page.matchAll(/`(receiver\.[A-Za-z.]+)`/g)].map(([, name]) => name);
    expect(named.length).toBeGreaterThan(5);
    expect(known).toEqual(expect.arrayContaining(named));
  });
});
