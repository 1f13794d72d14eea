// SPDX-License-Identifier: Apache-2.0
/** Spans whose ids, kinds or links are not those of the usual client and server. */
import { describe, expect, it } from 'vitest';
import { edgesOf, settled, unpairedOf } from '../../../fixtures/traces/graph-view.ts';
import type { TestSpan } from '../../../fixtures/traces/span-rows.ts';

/** All orders of some things. */
const orders = <Thing>(things: readonly Thing[]): readonly (readonly Thing[])[] =>
  things.length < 2
    ? [things]
    : things.flatMap((first, index) =>
        orders(things.filter((_, other) => other !== index)).map((rest) => [first, ...rest]),
      );

/** The graph of spans that each come alone, in every order: one, if the order changes nothing. */
const graphs = (spans: readonly TestSpan[]): readonly string[] => {
  const found = orders(spans).map((order) => {
    const traces = settled(order.map((span) => [span]));
    return JSON.stringify([edgesOf(traces), Object.entries(unpairedOf(traces)).sort()]);
  });
  return [...new Set(found)];
};

describe('a client and a server span that share one id, as those of Zipkin', () => {
  const entry: TestSpan = { trace: 1, id: 1, kind: 'server', service: 'front' };
  const client: TestSpan = {
    trace: 1,
    id: 2,
    parent: 1,
    kind: 'client',
    service: 'front',
    peerKind: 'service',
    peer: 'back',
  };
  const server: TestSpan = { trace: 1, id: 2, parent: 1, kind: 'server', service: 'back' };
  const inner: TestSpan = { trace: 1, id: 3, parent: 2, service: 'back' };

  it('are one request, whatever lies below and in whatever order they come', () => {
    const below: TestSpan = {
      trace: 1,
      id: 4,
      parent: 2,
      kind: 'client',
      service: 'back',
      peerKind: 'database',
      peer: 'orders',
    };
    expect(graphs([entry, client, server, inner, below])).toEqual([
      JSON.stringify([
        [
          'back -> database:orders database 1/0',
          'front -> back request 1/0',
          'user:user -> front virtual 1/0',
        ],
        [
          ['back', 0],
          ['front', 0],
        ],
      ]),
    ]);
  });

  it('are told from a call of a service to itself', () => {
    const own = [client, server].map((span) => ({ ...span, parent: 0, service: 'front' }));
    expect(edgesOf(settled([own]))).toEqual(['front -> front request 1/0']);
  });
});

describe('spans of a service that lacks its server span', () => {
  const client: TestSpan = { trace: 1, id: 1, kind: 'client', service: 'front' };

  it('are one request for each client span, and for each service', () => {
    const below = (id: number, service: string): TestSpan => ({ trace: 1, id, parent: 1, service });
    expect(graphs([client, below(2, 'back'), below(3, 'back'), below(4, 'side')])).toEqual([
      JSON.stringify([['front -> back request 1/0', 'front -> side request 1/0'], [['front', 0]]]),
    ]);
  });

  it('leave two server spans of one client span two requests, as after a redirect', () => {
    const server = (id: number): TestSpan => ({
      trace: 1,
      id,
      parent: 1,
      kind: 'server',
      service: 'back',
    });
    expect(edgesOf(settled([[client, server(2), server(3)]]))).toEqual([
      'front -> back request 2/0',
    ]);
  });
});

describe('callers that name their own machine, as those of a sidecar', () => {
  it('have no node in common that would have the name of it', () => {
    const call = (id: number, service: string, peer: string): TestSpan => ({
      trace: id,
      id,
      kind: 'client',
      peerKind: 'address',
      service,
      peer,
    });
    const spans = [call(1, 'cart', 'localhost'), call(2, 'mail', 'localhost:3500')];
    expect(edgesOf(settled([spans]))).toEqual([
      'cart -> external: virtual 1/0',
      'mail -> external: virtual 1/0',
    ]);
  });
});

describe('a client span that takes messages', () => {
  const queue = { system: 'kafka', peer: 'orders' } as const;
  const sent: TestSpan = {
    trace: 1,
    id: 1,
    kind: 'producer',
    service: 'shop',
    peerKind: 'messaging',
    ...queue,
  };
  const received: TestSpan = {
    trace: 2,
    id: 2,
    kind: 'client',
    service: 'billing',
    peerKind: 'source',
    ...queue,
  };

  it('is called by the queue, and calls nobody', () => {
    expect(edgesOf(settled([[received]]))).toEqual(['queue:orders/kafka -> billing messaging 1/0']);
  });

  it('is joined with the senders that its links name', () => {
    expect(graphs([sent, { ...received, links: [[1, 1]] }])).toEqual([
      JSON.stringify([['shop -> billing messaging 1/0'], [['shop', 0]]]),
    ]);
  });

  it('counts no message that a consumer span of its service counts too', () => {
    const links = [[1, 1]] as const;
    const processed: TestSpan = { ...received, id: 3, kind: 'consumer', peerKind: 'messaging' };
    const other: TestSpan = { ...received, id: 4, service: 'mail' };
    const spans = [sent, received, processed, other].map((span) =>
      span === sent ? span : { ...span, links },
    );
    const [graph, ...others] = graphs(spans);
    expect(others).toEqual([]);
    const [edges] = JSON.parse(graph!) as [readonly string[]];
    expect(edges).toEqual(['shop -> billing messaging 1/0', 'shop -> mail messaging 1/0']);
  });

  it('draws nothing when it only says that it is done with a message', () => {
    const settledSpan: TestSpan = { trace: 2, id: 5, kind: 'client', peerKind: 'source' };
    const traces = settled([[settledSpan]]);
    expect([edgesOf(traces), unpairedOf(traces)]).toEqual([[], {}]);
  });
});
