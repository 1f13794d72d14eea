// SPDX-License-Identifier: Apache-2.0
import type { IncomingHttpHeaders } from 'node:http';
import type { Attribution } from '../../../base/domain/telemetry/sender.ts';
import type { SignalKind } from '../../../base/domain/telemetry/telemetry.ts';
import { isAcceptedEncoding } from '../decode/decompress.ts';
import type { PeerSocket } from '../trust/sender-gate.ts';
import { budgetKeyOf } from '../trust/senders.ts';
import { refusedBy } from './export-response.ts';
import { contentTypeOf, type HttpAnswer, successOf } from './http-answer.ts';
import { type BodySource, readHttpBody } from './http-body.ts';
import type { OtlpContentType } from './port-messages.ts';
import { isRefused, type ReceiverContext } from './receiver-context.ts';
import { CODE, type Refused } from './rpc-status.ts';

const PATHS: Readonly<Record<string, SignalKind>> = {
  '/v1/traces': 'traces',
  '/v1/metrics': 'metrics',
  '/v1/logs': 'logs',
};

/** One request of OTLP/HTTP, whichever version of HTTP it came by. */
export interface HttpExchange extends BodySource {
  readonly method: string | undefined;
  readonly target: string | undefined;
  readonly headers: IncomingHttpHeaders;
  readonly socket: PeerSocket;
  /** The checks are passed: a client that waits for that may send the body. */
  proceed(): void;
  answer(answer: HttpAnswer): void;
  refuse(refused: Refused): void;
}

interface Route extends Attribution {
  readonly signal: SignalKind;
  readonly contentType: OtlpContentType;
  readonly encoding: string;
}

interface Routed {
  readonly route: Route;
  /** Whose request it is: its name if it proved one, else its address. */
  readonly sender: string;
}

/**
 * Gives the path of a target, which clients of a proxy write with scheme and host. A slash too many is what
 * some senders make of an address that ends with one, and they would drop what is refused.
 */
const pathOf = (target: string): string => {
  const path = target.replace(/^https?:\/\/[^/?]*/i, '').split('?', 1)[0] ?? '';
  return Object.hasOwn(PATHS, path) ? path : `/${path.split('/').filter(Boolean).join('/')}`;
};

/** Tells whether a target is one of OTLP/HTTP. */
export const isExportTarget = (target: string): boolean => Object.hasOwn(PATHS, pathOf(target));

const routeOf = (context: ReceiverContext, exchange: HttpExchange): Routed | Refused => {
  const { headers, socket } = exchange;
  const path = pathOf(exchange.target ?? '');
  const signal = Object.hasOwn(PATHS, path) ? PATHS[path] : undefined;
  if (signal === undefined) {
    const message = `the path does not exist: send to ${Object.keys(PATHS).join(', ')}`;
    return { reason: 'badPath', code: CODE.unimplemented, message };
  }
  if (exchange.method !== 'POST') {
    return { reason: 'badMethod', code: CODE.unimplemented, message: 'the method must be POST' };
  }
  const contentType = contentTypeOf(headers);
  if (contentType === undefined) {
    return {
      reason: 'badContentType',
      code: CODE.invalidArgument,
      message: '`Content-Type` must be application/x-protobuf or application/json',
    };
  }
  const attribution = context.senders.identify(headers.authorization, socket);
  if (isRefused(attribution)) return attribution;
  const encoding = (headers['content-encoding'] ?? '').trim().toLowerCase();
  if (!isAcceptedEncoding(encoding)) {
    return refusedBy({ kind: 'unsupportedEncoding', encoding }, 0);
  }
  return {
    route: { signal, contentType, encoding, ...attribution },
    sender: budgetKeyOf(attribution, socket),
  };
};

/** Takes a request in: checks it, reads its body, hands it to the analysis and answers. */
export const takeExport = (context: ReceiverContext, exchange: HttpExchange): void => {
  const routed = routeOf(context, exchange);
  if (isRefused(routed)) {
    exchange.refuse(routed);
    return;
  }
  const { route, sender } = routed;
  const { counters } = context;
  counters.requests.http[route.signal] += 1;
  readHttpBody(context, exchange, {
    sender,
    listener: {
      begin: () => exchange.proceed(),
      refused: (refused) => exchange.refuse(refused),
      gone: () => context.countRefusal('reset'),
      complete: (body, reservation) => {
        void context.dispatch({ ...route, body }, reservation).then((outcome) => {
          if (outcome.kind !== 'accepted' && outcome.kind !== 'partial') {
            exchange.refuse(refusedBy(outcome, context.retryAfterMs()));
            return;
          }
          counters.acknowledged[route.signal] += 1;
          if (outcome.kind === 'partial') counters.rejectedItems[route.signal] += outcome.rejected;
          exchange.answer(successOf(outcome, route, exchange.headers));
        });
      },
    },
  });
};
