// SPDX-License-Identifier: Apache-2.0
import { describe, expect, it } from 'vitest';
import {
  PEER_KIND,
  SPAN_KIND,
  SPAN_STATUS,
} from '../../../../../../src/base/domain/telemetry/telemetry.ts';
import { NOW } from '../../../../../fixtures/otlp/feed.ts';
import type { Message } from '../../../../../fixtures/otlp/oracle.ts';
import { POD, serverSpan, tracesRequest } from '../../../../../fixtures/otlp/samples.ts';
import { type Attributes, attributes, reader } from './reader.ts';

const PEER_NAMES = Object.fromEntries(Object.entries(PEER_KIND).map(([name, id]) => [id, name]));

/** What one span with these attributes says of its other end. */
const peerOf = (of: Attributes, kind: keyof typeof SPAN_KIND = 'client') => {
  const span = serverSpan(NOW, { kind: SPAN_KIND[kind], attributes: attributes(of) });
  const { spans } = reader()(tracesRequest([span]));
  return [
    PEER_NAMES[spans.peerKind[0]!],
    spans.name(spans.peerSystem[0]!),
    spans.name(spans.peer[0]!),
    spans.name(spans.peerAddress[0]!),
  ].join('|');
};

describe('SpanBatch, the other end', () => {
  it.each<[string, Attributes, string]>([
    [
      'a database',
      { 'db.system.name': 'postgresql', 'db.namespace': 'orders' },
      'database|postgresql|orders|',
    ],
    [
      'its old names',
      { 'db.system': 'postgresql', 'db.name': 'orders' },
      'database|postgresql|orders|',
    ],
    [
      'old values',
      { 'db.system': 'mssql', 'db.name': 'orders' },
      'database|microsoft.sql_server|orders|',
    ],
    [
      'the new name of both',
      { 'db.system': 'a', 'db.system.name': 'b', 'db.name': 'c', 'db.namespace': 'd' },
      'database|b|d|',
    ],
    [
      'the host of a database without name',
      { 'db.system': 'redis', 'server.address': 'cache' },
      'database|redis|cache|',
    ],
    [
      'a Redis by its host: a number is no name',
      { 'db.system.name': 'redis', 'db.namespace': '0', 'server.address': 'cache' },
      'database|redis|cache|',
    ],
    [
      'a Redis that says nothing but a number',
      { 'db.system.name': 'redis', 'db.namespace': '15' },
      'database|redis||',
    ],
    [
      'a PostgreSQL without its schema',
      { 'db.system.name': 'postgresql', 'db.namespace': 'orders|public', 'server.address': 'db' },
      'database|postgresql|orders|',
    ],
    [
      'the instance of an SQL Server with its database',
      { 'db.system.name': 'microsoft.sql_server', 'db.namespace': 'main|orders' },
      'database|microsoft.sql_server|main|orders|',
    ],
    [
      'a service',
      { 'service.peer.name': 'cart', 'peer.service': 'old', 'server.address': 'x' },
      'service||cart|',
    ],
    ['a service by its old name', { 'peer.service': 'cart' }, 'service||cart|'],
    [
      'a queue',
      { 'messaging.system': 'kafka', 'messaging.destination.name': 'mails' },
      'messaging|kafka|mails|',
    ],
    [
      'a queue by its old name',
      { 'messaging.system': 'kafka', 'messaging.destination': 'mails' },
      'messaging|kafka|mails|',
    ],
    [
      'a host and its address',
      { 'server.address': 'api', 'network.peer.address': '10.0.0.1' },
      'address||api|10.0.0.1',
    ],
    [
      'old names of both',
      { 'net.peer.name': 'api', 'net.sock.peer.addr': '10.0.0.1' },
      'address||api|10.0.0.1',
    ],
    ['the oldest name of an address', { 'net.peer.ip': '10.0.0.1' }, 'address|||10.0.0.1'],
    [
      'a queue that messages are taken from',
      {
        'messaging.system': 'kafka',
        'messaging.destination.name': 'mails',
        'messaging.operation.type': 'receive',
      },
      'source|kafka|mails|',
    ],
    [
      'that messages are done with',
      { 'messaging.system': 'sqs', 'messaging.operation': 'settle', 'messaging.destination': 'q' },
      'source|||',
    ],
    [
      'the host of a URL where nothing else names it',
      { 'http.url': 'https://user:pw@api.example:8443/v1/x?y=a:b@c', 'net.peer.ip': '10.0.0.1' },
      'address||api.example|10.0.0.1',
    ],
    ['a URL of nothing but a host', { 'http.url': 'http://cart' }, 'address||cart|'],
    [
      'a URL with an address of version 6',
      { 'http.url': 'http://[fd00::1]:80/' },
      'address||fd00::1|',
    ],
    ['a host rather than a URL', { 'http.url': 'http://a/', 'net.peer.name': 'b' }, 'address||b|'],
    ['no host in what is no URL', { 'http.url': '/cart?next=http://a/' }, 'none|||'],
    ['no host in a URL without one', { 'http.url': 'http:///x' }, 'none|||'],
    ['nothing', { 'http.route': '/x' }, 'none|||'],
    ['an empty text', { 'peer.service': '', 'db.system': '' }, 'none|||'],
    ['a value of another kind', { 'peer.service': 5, 'db.system': true }, 'none|||'],
  ])('reads %s', (_, of, said) => {
    expect(peerOf(of)).toBe(said);
  });

  it('makes no symbols of URLs, which are different each time', () => {
    const read = reader();
    const span = (id: number) =>
      serverSpan(NOW, {
        kind: SPAN_KIND.client,
        attributes: attributes({ 'http.url': `http://cart:${id}/${id}?id=${id}` }),
      });
    const { spans, normaliser } = read(
      tracesRequest(Array.from({ length: 3_000 }, (_, id) => span(id))),
    );
    expect(spans.name(spans.peer[2_999]!)).toBe('cart');
    expect(normaliser.counters.symbolOverflows).toBe(0);
  });

  it('takes of a server span the address of its caller and nothing else', () => {
    const of = { 'peer.service': 'x', 'db.system': 'y', 'network.peer.address': '10.0.0.1' };
    expect(peerOf(of, 'server')).toBe('none|||10.0.0.1');
    expect(peerOf(of, 'internal')).toBe('none|||');
    expect(peerOf({ ...of, 'messaging.system': 'kafka' }, 'consumer')).toBe(
      'messaging|kafka||10.0.0.1',
    );
    expect(peerOf(of, 'consumer')).toBe('none|||10.0.0.1');
  });

  it('says the same for old and new names together as for new ones alone', () => {
    const fresh = { 'db.system.name': 'mysql', 'db.namespace': 'shop', 'server.address': 'db' };
    const old = { 'db.system': 'mysql', 'db.name': 'legacy', 'net.peer.name': 'other' };
    expect(peerOf({ ...fresh, ...old })).toBe(peerOf(fresh));
    expect(peerOf({ ...old, ...fresh })).toBe(peerOf(fresh));
  });
});

describe('SpanBatch', () => {
  it.each<[string, Message, keyof typeof SPAN_STATUS]>([
    ['unset', {}, 'unset'],
    ['ok', { status: { code: 1 } }, 'ok'],
    ['error', { status: { code: 2 } }, 'error'],
    ['an unknown code', { status: { code: 77 } }, 'unset'],
    [
      'an error that the attributes tell',
      { attributes: attributes({ 'error.type': 'timeout' }) },
      'error',
    ],
    ['an HTTP 503', { attributes: attributes({ 'http.response.status_code': 503 }) }, 'error'],
    [
      'an HTTP 503 by its old name, as text',
      { attributes: attributes({ 'http.status_code': '503' }) },
      'error',
    ],
    ['an HTTP 404', { attributes: attributes({ 'http.response.status_code': 404 }) }, 'unset'],
    [
      'an explicit ok, whatever the attributes',
      { status: { code: 1 }, attributes: attributes({ 'error.type': 'x' }) },
      'ok',
    ],
  ])('reads the status of %s', (_, change, status) => {
    const { spans } = reader()(tracesRequest([serverSpan(NOW, change)]));
    expect(spans.status[0]).toBe(SPAN_STATUS[status]);
  });

  it('reads who sent the spans once for each resource', () => {
    const resource = { ...POD, 'service.namespace': 'prod', 'service.version': '1.2' };
    const { spans } = reader()(tracesRequest([serverSpan(NOW), serverSpan(NOW)], resource));
    expect(spans.senders).toMatchObject([
      { service: { namespace: 'prod', name: 'web' }, version: '1.2', claim: { podUid: 'uid-1' } },
    ]);
    expect([...spans.sender.subarray(0, 2)]).toEqual([0, 0]);
  });

  it.each(['unknown_service', 'unknown_service:node'])('takes %s for no name', (name) => {
    const { spans } = reader()(tracesRequest([serverSpan(NOW)], { 'service.name': name }));
    expect(spans.senders[0]?.service).toEqual({ namespace: '', name: '' });
  });

  it('marks what the rules refuse, and reads nothing of it', () => {
    const { spans } = reader()(
      tracesRequest([serverSpan(NOW, { traceId: Buffer.alloc(16) }), serverSpan(NOW)]),
    );
    expect([...spans.isUsable.subarray(0, 2)]).toEqual([0, 1]);
    expect(spans.rows).toBe(2);
  });

  it('reads the sampling threshold and counts those of no use', () => {
    const { spans, normaliser } = reader()(
      tracesRequest(
        ['ot=th:c', 'ot=th:zz', ''].map((traceState) => serverSpan(NOW, { traceState })),
      ),
    );
    expect([...spans.weight.subarray(0, 3)]).toEqual([4, 1, 1]);
    expect(normaliser.counters.unusableWeights).toBe(1);
  });

  it('forgets nothing of one request and keeps nothing of it for the next', () => {
    const read = reader();
    const many = Array.from({ length: 3_000 }, (_, index) =>
      serverSpan(NOW, {
        kind: 3,
        name: `op-${index}`,
        attributes: attributes({ 'peer.service': `peer-${index % 100}` }),
      }),
    );
    const { spans } = read(tracesRequest(many));
    for (let row = 0; row < many.length; row += 1) {
      expect(spans.name(spans.peer[row]!)).toBe(`peer-${row % 100}`);
      expect(spans.operationText(row)).toBe(`op-${row}`);
    }
    const next = read(tracesRequest([serverSpan(NOW, { kind: 3 })])).spans;
    expect([next.rows, next.peerKind[0], next.peer[0]]).toEqual([1, 0, 0]);
  });

  it('gives names that find no symbol as text, cut', () => {
    const name = 'x'.repeat(5_000);
    const { spans } = reader()(tracesRequest([serverSpan(NOW, { name })]));
    expect(spans.operation[0]).toBe(0);
    expect(spans.operationText(0)).toBe('x'.repeat(1_024));
  });

  it('carries links to other traces', () => {
    const link = { traceId: Buffer.alloc(16, 9), spanId: Buffer.alloc(8, 8) };
    const { spans } = reader()(
      tracesRequest([serverSpan(NOW), serverSpan(NOW, { kind: 5, links: [link] })]),
    );
    expect([spans.links, spans.linkSpan[0], spans.linkTraceId[0], spans.linkSpanId[1]]).toEqual([
      1, 1, 0x09090909, 0x08080808,
    ]);
  });
});
