// SPDX-License-Identifier: Apache-2.0
import { describe, expect, it } from 'vitest';
import { EventMemory } from '../../../../src/kubernetes/cache/event-memory.ts';
import { serveHistory } from '../../../../src/operator/serve/history.ts';

const memory = new EventMemory();
for (let i = 1; i <= 3; i += 1) {
  memory.remember({
    id: String(i),
    namespace: 'shop',
    kind: 'Deployment',
    name: 'web',
    by: 'somebody',
    reason: 'ScalingReplicaSet',
    message: 'scaled',
    firstMs: i,
    lastMs: i,
    count: 1,
  });
}
const ask = (query: string) => serveHistory(memory, new URL(`http://a/history?${query}`));

describe('serveHistory', () => {
  it('gives the newest, and says how many it leaves out', () => {
    const { status, body } = ask('namespace=shop&names=other,web&limit=2');
    expect(status).toBe(200);
    expect(JSON.parse(body)).toMatchObject({ events: [{ id: '3' }, { id: '2' }], omitted: 1 });
  });

  it.each(['', 'namespace=shop', 'names=web', 'namespace=shop&names=web&limit=0'])(
    'says what is missing in `%s`',
    (query) => {
      expect(ask(query)).toMatchObject({ status: 400, body: expect.stringContaining('`') });
    },
  );
});
