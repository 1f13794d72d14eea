// SPDX-License-Identifier: Apache-2.0

import { loadSecurity, type ReceiverSecurity } from '../trust/receiver-security.ts';
import type { Notice } from '../trust/reloaded-files.ts';
import { Senders } from '../trust/senders.ts';
import type { ReceiverCounters } from './counters.ts';
import { GrpcServer } from './grpc-server.ts';
import { HttpServer } from './http-server.ts';
import { OtlpPort } from './otlp-port.ts';
import {
  DEFAULT_LIMITS,
  type Forward,
  type ReceiverClock,
  ReceiverContext,
  type ReceiverLimits,
} from './receiver-context.ts';

/** Where a server listens. */
export interface Endpoint {
  readonly host: string;
  /** 0: any free port. */
  readonly port: number;
  /** The row of the configuration that sets the port, for the message when it cannot be had. */
  readonly setting: string;
}

/** How to start a receiver. */
export interface ReceiverOptions {
  readonly grpc: Endpoint;
  readonly http: Endpoint;
  /** What is not given is as in {@link DEFAULT_LIMITS}. */
  readonly limits?: Partial<ReceiverLimits>;
  /** A sender is acknowledged only for what this says was accepted. */
  readonly forward: Forward;
  readonly clock?: ReceiverClock;
  readonly security?: ReceiverSecurity;
  /** Called when files were read again, for the log. */
  readonly onNotice?: (notice: Notice) => void;
}

/** A receiver that runs. */
export interface Receiver {
  /** What both servers share; for another way in. */
  readonly context: ReceiverContext;
  readonly grpcPort: number;
  readonly httpPort: number;
  /** Gives a copy of the counters. */
  counters(): ReceiverCounters;
  /** Refuses new requests, finishes the open ones within the drain timeout, and closes the ports. */
  stop(): Promise<void>;
}

/** A port could not be opened; the message names it and the setting. */
class ListenError extends Error {
  override readonly name = 'ListenError';
  readonly setting: string;

  constructor(endpoint: Endpoint, cause: NodeJS.ErrnoException) {
    const where = `port ${endpoint.port} on ${endpoint.host}`;
    const what =
      cause.code === 'EADDRINUSE'
        ? `${where} is in use`
        : `${where} cannot be opened (${cause.code ?? cause.message})`;
    super(`${what}; set another one with \`${endpoint.setting}\``, { cause });
    this.setting = endpoint.setting;
  }
}

const SYSTEM_CLOCK: ReceiverClock = {
  wallMs: () => Date.now(),
  monoMs: () => performance.now(),
};

/** Opens the port of a server. @throws when it cannot be opened; the message names it and its setting */
export const listen = async (
  server: Pick<OtlpPort, 'listen'>,
  endpoint: Endpoint,
): Promise<number> => {
  try {
    return await server.listen(endpoint.host, endpoint.port);
  } catch (error) {
    throw new ListenError(endpoint, error as NodeJS.ErrnoException);
  }
};

/**
 * Starts both servers behind both ports.
 * @throws when a port cannot be opened (the message names it and its setting) or a file cannot be
 * used; nothing listens then
 */
export const startReceiver = async (options: ReceiverOptions): Promise<Receiver> => {
  const limits = { ...DEFAULT_LIMITS, ...options.limits };
  const context = new ReceiverContext(limits, options.forward, options.clock ?? SYSTEM_CLOCK);
  const { security = {}, onNotice = () => {} } = options;
  const loaded = await loadSecurity(security, context, onNotice);
  context.senders = new Senders(context.counters, loaded.gate, security);
  context.cors = loaded.cors;
  const servers = { grpc: new GrpcServer(context), http: new HttpServer(context) };
  const ports = {
    grpc: new OtlpPort(context, servers, 'grpc', loaded.tls),
    http: new OtlpPort(context, servers, 'http', loaded.tls),
  };
  const stop = async (): Promise<void> => {
    context.isDraining = true;
    loaded.stop();
    const closed = Promise.all([ports.grpc.close(), ports.http.close()]);
    servers.grpc.drain();
    servers.http.drain();
    const timer = setTimeout(() => {
      servers.grpc.cut();
      servers.http.cut();
    }, limits.drainTimeoutMs);
    await closed;
    clearTimeout(timer);
  };
  try {
    const grpcPort = await listen(ports.grpc, options.grpc);
    const httpPort = await listen(ports.http, options.http);
    const counters = () => structuredClone(context.counters);
    return { context, grpcPort, httpPort, counters, stop };
  } catch (error) {
    await stop();
    throw error;
  }
};
