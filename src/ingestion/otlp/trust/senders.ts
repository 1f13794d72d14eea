// SPDX-License-Identifier: Apache-2.0
import type { Socket } from 'node:net';
import type { Attribution } from '../../../base/domain/telemetry/sender.ts';
import { sharedMonoMs } from '../peers/peer-messages.ts';
import type { ReceiverCounters } from '../server/counters.ts';
import { CODE, type Refused } from '../server/rpc-status.ts';
import {
  AddressBook,
  type AddressUpdate,
  type ListedSenders,
  type Origin,
  STATUS_LAG_MS,
} from './address-book.ts';
import type { PeerSocket, SenderGate } from './sender-gate.ts';

/** The longest wait of a new connection. Exporters give up after 10 s. */
const HOLD_MS = STATUS_LAG_MS + 1_000;

const UNSETTLED: Refused = {
  reason: 'unavailable',
  code: CODE.unavailable,
  message: 'the pod that has this source address is not known yet; connect and send again',
  retryAfterMs: 1_000,
  endsConnection: true,
};

/** Without a list of senders, the CA alone decides who may send. */
const CERTIFIED: Attribution = {
  speaksFor: '*',
  sender: { kind: 'credential', name: 'client certificate' },
};

/** Decides who sends a request: by its credential where one is demanded, and otherwise by its source address. */
export class Senders {
  readonly #gate: SenderGate | null;
  readonly #book: AddressBook;
  readonly #origins = new WeakMap<Socket, Origin>();
  /** Connections that wait for an update, each with what ends its wait. The ports bound their number. */
  readonly #held = new Map<Origin, () => void>();

  /** Answered by an update with a `proof`. */
  onProofWanted: (namespace: string) => void = () => {};

  constructor(
    counters: ReceiverCounters,
    gate: SenderGate | null = null,
    listed: ListedSenders = {},
  ) {
    this.#gate = gate;
    this.#book = new AddressBook({
      ...listed,
      clock: { monoMs: sharedMonoMs, wallMs: () => Date.now() },
      onProofWanted: (namespace) => this.onProofWanted(namespace),
      onFull: () => {
        counters.senders.droppedPods += 1;
      },
    });
  }

  update(update: AddressUpdate): void {
    this.#book.update(update);
    for (const [origin, release] of this.#held) if (!this.#book.isAwaited(origin)) release();
  }

  /**
   * Takes a new connection in, and calls `proceed` when its requests may be read. A new pod often connects before its
   * status shows its address. The connection waits rather than the request, which would occupy the shared budget.
   */
  admit(socket: PeerSocket, proceed: () => void): void {
    if (this.#gate !== null || socket.authorized === true) {
      proceed();
      return;
    }
    const origin = this.#book.open(socket.remoteAddress ?? '');
    this.#origins.set(socket, origin);
    let timer: NodeJS.Timeout | undefined;
    const stopWaiting = (): void => {
      clearTimeout(timer);
      this.#held.delete(origin);
    };
    socket.once('close', () => {
      stopWaiting();
      this.#book.close(origin);
    });
    if (!this.#book.isAwaited(origin)) {
      proceed();
      return;
    }
    const release = (): void => {
      stopWaiting();
      if (!socket.destroyed) proceed();
    };
    timer = setTimeout(release, HOLD_MS);
    this.#held.set(origin, release);
  }

  /** @param authorization the header of that name */
  identify(authorization: string | undefined, socket: PeerSocket): Attribution | Refused {
    if (this.#gate !== null) {
      const found = this.#gate.identify(authorization, socket);
      if ('reason' in found) return found;
      return { speaksFor: found.speaksFor, sender: { kind: 'credential', name: found.name } };
    }
    if (socket.authorized === true) return CERTIFIED;
    const origin = this.#origins.get(socket);
    return (origin && this.#book.attribute(origin)) ?? UNSETTLED;
  }
}

/** Requests with the same key share one part of the budget. */
export const budgetKeyOf = ({ sender }: Attribution, socket: Socket): string =>
  sender?.kind === 'credential' ? sender.name : (socket.remoteAddress ?? '');
