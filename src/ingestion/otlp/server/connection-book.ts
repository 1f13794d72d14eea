// SPDX-License-Identifier: Apache-2.0

/** Connections beyond the limit that a port may have until they have been sent away. */
export const UNBOOKED_CONNECTIONS = 128;

/** An open connection of a port. */
export interface BookedConnection {
  readonly address: string;
  /** Requests that are open on it. */
  open: number;
  /** Ends it; called only while nothing is open. */
  close: () => void;
}

/**
 * Bounds the connections of one port, whatever they speak. When all are in use, the address with the
 * most of them gives up its oldest idle one for an address with fewer; so one that opens connections and
 * never uses them cannot keep others out, and one alone can have all.
 */
export class ConnectionBook {
  readonly #max: number;
  /** Oldest first. */
  readonly #byAddress = new Map<string, Set<BookedConnection>>();
  #count = 0;

  constructor(max: number) {
    this.#max = max;
  }

  /** Takes a connection in. @returns false when there is no room; it must be closed then */
  admit(connection: BookedConnection): boolean {
    const own = this.#byAddress.get(connection.address) ?? new Set();
    if (this.#count >= this.#max && !this.#displace(own.size)) return false;
    own.add(connection);
    this.#byAddress.set(connection.address, own);
    this.#count += 1;
    return true;
  }

  /** Forgets a connection that has ended; a second call does nothing. */
  remove(connection: BookedConnection): void {
    const own = this.#byAddress.get(connection.address);
    if (own?.delete(connection) !== true) return;
    this.#count -= 1;
    if (own.size === 0) this.#byAddress.delete(connection.address);
  }

  #displace(own: number): boolean {
    let greediest: ReadonlySet<BookedConnection> = new Set();
    for (const connections of this.#byAddress.values()) {
      if (connections.size > greediest.size) greediest = connections;
    }
    if (greediest.size <= own + 1) return false;
    for (const connection of greediest) {
      if (connection.open > 0) continue;
      this.remove(connection);
      connection.close();
      return true;
    }
    return false;
  }
}
