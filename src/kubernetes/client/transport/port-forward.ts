// SPDX-License-Identifier: Apache-2.0
/**
 * One HTTP request to a port of a pod, through the `portforward` subresource. Unlike `pods/proxy` it reaches a listener on
 * the pod's loopback address.
 *
 * It speaks the WebSocket protocol `v4.channel.k8s.io` (k8s.io/cri-streaming, portforward/websocket.go): the first byte
 * of a message is its channel, and the first two bytes that the server sends on each channel are the port.
 */
import { type IncomingMessage, request } from 'node:http';
import { Duplex } from 'node:stream';
import { type Dispatcher, WebSocket } from 'undici';
import { readLimited } from '../../../base/domain/runtime/read-limited.ts';
import { ApiError, apiErrorFromStatus, redactStatus } from '../api-error.ts';
import type { Connection } from './credentials.ts';
import { abortReason } from './http-exchange.ts';

const PROTOCOL = 'v4.channel.k8s.io';
const DATA_CHANNEL = 0;
const PORT_BYTES = 2;
const MAX_RESPONSE_BYTES = 64 * 1024 * 1024;
const MAX_REFUSAL_BYTES = 64 * 1024;

/** A request without a body to a port of a pod. */
export interface ForwardedRequest {
  /** GET by default. */
  readonly method?: 'GET' | 'POST' | undefined;
  /** Path of the pod's `portforward` subresource; build it with `objectPath`. */
  readonly path: string;
  readonly port: number;
  /** Path and query that the pod is asked for. */
  readonly target: string;
  /** Milliseconds for the whole call. */
  readonly deadlineMs: number;
}

/** The response of the pod, whatever its status. */
export interface ForwardedResponse {
  readonly status: number;
  readonly body: string;
}

/** Reaches ports of pods through the API server. */
export interface PortForwarding {
  /** @throws ApiError when the API server refuses, or no whole response arrives; it is repeated only after a 401 */
  forward(request: ForwardedRequest): Promise<ForwardedResponse>;
}

const statusIn = (body: string): unknown => {
  try {
    return JSON.parse(body);
  } catch {
    return { message: body.trim() };
  }
};

/**
 * Makes the dispatcher for the handshake, because the WebSocket API alone would join repeated headers
 * (`Impersonate-Group`), hide the Status of a refusal, and wait for the server before it closes its socket.
 */
const handshakeOn = ({ dispatcher, headers }: Connection, tunnel: Duplex): Dispatcher =>
  dispatcher.compose((dispatch) => (options, handler) => {
    const refusal = { status: 0, body: '' };
    const onClose = (release: () => void): void => {
      if (tunnel.destroyed) release();
      else tunnel.once('close', release);
    };
    const fail = (controller: Dispatcher.DispatchController, error: Error): void => {
      tunnel.destroy(error);
      handler.onResponseError?.(controller, error);
    };
    return dispatch(
      { ...options, headers: { ...(options.headers as object), ...headers } },
      {
        onRequestStart: (controller, context) => {
          handler.onRequestStart?.(controller, context);
          onClose(() => controller.abort(new Error('the port-forward was closed')));
        },
        onRequestUpgrade: (controller, status, fields, socket) => {
          handler.onRequestUpgrade?.(controller, status, fields, socket);
          onClose(() => socket.destroy());
        },
        onResponseStart: (_, status) => {
          refusal.status = status;
        },
        onResponseData: (_, chunk) => {
          if (refusal.body.length < MAX_REFUSAL_BYTES) refusal.body += chunk.toString();
        },
        onResponseEnd: (controller) =>
          fail(
            controller,
            apiErrorFromStatus(redactStatus(statusIn(refusal.body), headers), refusal.status),
          ),
        onResponseError: fail,
      },
    );
  });

/** Opens the forwarded connection as a stream; what is written waits for the handshake. */
const openTunnel = (url: string, connection: Connection): Duplex => {
  const opened = Promise.withResolvers<void>();
  const tunnel = new Duplex({
    read: () => undefined,
    write: (chunk: Buffer, _, done) => {
      const message = Buffer.concat([Buffer.of(DATA_CHANNEL), chunk]);
      opened.promise.then(() => socket.send(message)).then(() => done(), done);
    },
  });
  const dispatcher = handshakeOn(connection, tunnel);
  const socket = new WebSocket(url, { protocols: [PROTOCOL], dispatcher });
  socket.binaryType = 'arraybuffer';
  const seenChannels = new Set<number | undefined>();
  socket.onopen = () => opened.resolve();
  socket.onmessage = ({ data }) => {
    const message = Buffer.from(data as ArrayBuffer);
    const [channel] = message;
    const payload = message.subarray(seenChannels.has(channel) ? 1 : 1 + PORT_BYTES);
    seenChannels.add(channel);
    if (payload.length === 0) return;
    if (channel === DATA_CHANNEL) tunnel.push(payload);
    else tunnel.destroy(new Error(payload.toString()));
  };
  socket.onclose = () => tunnel.push(null);
  return tunnel;
};

const bodyOf = async (response: IncomingMessage): Promise<string> => {
  const bytes = await readLimited(response, MAX_RESPONSE_BYTES);
  if (bytes !== null) return bytes.toString();
  throw new Error(`the response is longer than ${MAX_RESPONSE_BYTES} bytes`);
};

/**
 * Sends the request.
 * @param server URL of the API server, without a slash at its end
 * @throws ApiError
 */
export const getForwarded = async (
  { method, path, port, target }: ForwardedRequest,
  { server, signal, ...connection }: Connection & { server: string; signal: AbortSignal },
): Promise<ForwardedResponse> => {
  const tunnel = openTunnel(`${server}${path}?ports=${port}`, connection);
  try {
    const response = await new Promise<IncomingMessage>((resolve, reject) => {
      // Kept alive, so that the end of the response never races with the runtime's closing of the tunnel.
      const headers = { host: `localhost:${port}`, connection: 'keep-alive' };
      const options = { method, path: target, headers, signal, createConnection: () => tunnel };
      request(options, resolve).on('error', reject).end();
    });
    return { status: response.statusCode ?? 0, body: await bodyOf(response) };
  } catch (cause) {
    if (cause instanceof ApiError) throw cause;
    const reason = signal.aborted ? abortReason(signal) : 'ConnectionLost';
    const message = `port-forward to port ${port} failed: ${signal.aborted ? reason : (cause as Error).message}`;
    throw new ApiError({ code: 0, reason, message, sent: 'unknown', cause });
  } finally {
    tunnel.destroy();
  }
};
