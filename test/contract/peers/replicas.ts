// SPDX-License-Identifier: Apache-2.0
/** Replicas in one process: real receivers and real channels, with a record in place of the analysis. */
import { connect, createServer, type Server, type Socket } from 'node:net';
import { PeerGroup } from '../../../src/ingestion/otlp/peers/peer-group.ts';
import { createPeerKeys, type PeerKeys } from '../../../src/ingestion/otlp/peers/peer-keys.ts';
import type { PeerLinkTimes } from '../../../src/ingestion/otlp/peers/peer-link.ts';
import type { PeerEndpoint, PeerRole } from '../../../src/ingestion/otlp/peers/peer-messages.ts';
import type {
  ExportJob,
  ReceiverAnswer,
} from '../../../src/ingestion/otlp/server/port-messages.ts';
import { type Receiver, startReceiver } from '../../../src/ingestion/otlp/server/receiver.ts';
import type { ReceiverLimits } from '../../../src/ingestion/otlp/server/receiver-context.ts';

const LOCAL = { host: '127.0.0.1', port: 0 };
/** Far in the future of the shared clock. */
export const FOR_EVER = Number.MAX_SAFE_INTEGER;

/** How to start a replica. */
export interface ReplicaOptions {
  readonly identity?: string;
  readonly limits?: Partial<ReceiverLimits>;
  readonly times?: Partial<PeerLinkTimes>;
  readonly nowMs?: () => number;
}

/** One replica with everything that reached its analysis. */
export class Replica {
  readonly identity: string;
  readonly keys: PeerKeys = createPeerKeys();
  readonly group: PeerGroup;
  /** What was taken in: the bodies as text, oldest first; one that came twice stands twice. */
  readonly taken: string[] = [];
  /** The same as bytes. */
  readonly bodies: Buffer[] = [];
  /** Everything that was handed to the analysis, its body emptied. */
  readonly jobs: ExportJob[] = [];
  /** Says what the analysis answers; what it does not acknowledge is not taken in. */
  answer: (text: string) => ReceiverAnswer | Promise<ReceiverAnswer> = () => ({ kind: 'accepted' });
  /** What a new replica gets. */
  state: () => Promise<Uint8Array | null> = async () => null;
  receiver!: Receiver;
  endpoint!: PeerEndpoint;

  private constructor({ identity = 'replica', times, nowMs }: ReplicaOptions) {
    this.identity = identity;
    this.group = new PeerGroup({
      keys: this.keys,
      local: (job) => this.#take(job),
      state: () => this.state(),
      ...(times !== undefined && { times }),
      ...(nowMs !== undefined && { nowMs }),
    });
  }

  static async start(options: ReplicaOptions = {}): Promise<Replica> {
    const replica = new Replica(options);
    replica.receiver = await startReceiver({
      grpc: { ...LOCAL, setting: 'grpc' },
      http: { ...LOCAL, setting: 'http' },
      forward: replica.group.forward,
      ...(options.limits !== undefined && { limits: options.limits }),
    });
    const port = await replica.group.listen(replica.receiver.context, {
      ...LOCAL,
      setting: 'peer',
    });
    const { identity, keys } = replica;
    replica.endpoint = { identity, host: LOCAL.host, port, key: keys.publicKey };
    return replica;
  }

  get counters() {
    return this.group.counters();
  }

  /** Says who leads and who else is there. */
  see(role: PeerRole, ...peers: readonly PeerEndpoint[]): void {
    this.group.setView({ role, peers });
  }

  async stop(): Promise<void> {
    await this.receiver.stop();
    await this.group.close();
  }

  async #take(job: ExportJob): Promise<ReceiverAnswer> {
    // As the port to the analysis does: whoever uses the body afterwards finds it empty.
    const body = structuredClone(job.body, { transfer: [job.body] });
    const text = Buffer.from(body).toString();
    this.jobs.push({ ...job, body: new ArrayBuffer(0) });
    const answer = await this.answer(text);
    if (answer.kind === 'accepted' || answer.kind === 'partial') {
      this.taken.push(text);
      this.bodies.push(Buffer.from(body));
    }
    return answer;
  }
}

/** The role of the one that leads. */
export const leading: PeerRole = { kind: 'active', untilMs: FOR_EVER };
/** The role of every one while nobody leads. */
export const leaderless: PeerRole = { kind: 'nobody', untilMs: FOR_EVER };
/** The role of one that knows who leads. */
export const behind = (active: PeerEndpoint): PeerRole => ({ kind: 'standby', active });

/** What a sender was told. */
export interface Told {
  readonly status: number;
  readonly retryAfter: string | null;
  readonly body: string;
}

/** Sends a text as a body of traces; resolves with what the receiver answers. */
export const send = async (
  replica: Replica,
  text: string,
  headers: Readonly<Record<string, string>> = {},
): Promise<Told> => {
  const reply = await fetch(`http://127.0.0.1:${replica.receiver.httpPort}/v1/traces`, {
    method: 'POST',
    headers: { 'content-type': 'application/json', ...headers },
    body: text,
  });
  return {
    status: reply.status,
    retryAfter: reply.headers.get('retry-after'),
    body: await reply.text(),
  };
};

/** A wire to a port that can be cut, or go silent as a machine does that stands still. */
export class Wire {
  readonly port: number;
  readonly #server: Server;
  readonly #sockets = new Set<Socket>();
  #isSilent: boolean = false;

  private constructor(server: Server, port: number) {
    this.#server = server;
    this.port = port;
  }

  static async to(target: PeerEndpoint): Promise<Wire> {
    const server = createServer((near) => wire.#join(near, target));
    await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve));
    const wire: Wire = new Wire(server, (server.address() as { port: number }).port);
    return wire;
  }

  /** Cuts what is open; new connections are taken. */
  cut(): void {
    for (const socket of this.#sockets) socket.destroy();
  }

  /** From now on nothing comes out at either end, and nothing is closed. */
  silence(): void {
    this.#isSilent = true;
    for (const socket of this.#sockets) socket.pause();
  }

  speak(): void {
    this.#isSilent = false;
    for (const socket of this.#sockets) socket.resume();
  }

  async close(): Promise<void> {
    const closed = new Promise<void>((resolve) => this.#server.close(() => resolve()));
    this.cut();
    await closed;
  }

  #join(near: Socket, target: PeerEndpoint): void {
    const far = connect(target.port, target.host);
    for (const [from, to] of [
      [near, far],
      [far, near],
    ] as const) {
      this.#sockets.add(from);
      from.on('data', (chunk) => to.write(chunk));
      from.on('error', () => {});
      from.on('close', () => {
        this.#sockets.delete(from);
        to.destroy();
      });
      if (this.#isSilent) from.pause();
    }
  }
}
