// SPDX-License-Identifier: Apache-2.0

/** The windows and bytes of one namespace. */
interface Share {
  readonly namespace: string;
  readonly keys: Set<string>;
  bytes: number;
}

/**
 * Counts windows and their bytes by namespace. Any namespace may use free capacity. When there is none, the largest
 * namespace loses a window to a smaller one, so no tenant can leave another without windows.
 */
export class NamespaceQuota {
  readonly #byNamespace = new Map<string, Share>();
  readonly #byKey = new Map<string, Share>();
  #bytes = 0;

  /** Of all namespaces. */
  get bytes(): number {
    return this.#bytes;
  }

  /** Counts a new window, which has no bytes yet. */
  open(key: string, namespace: string): void {
    const share = this.#byNamespace.getOrInsert(namespace, {
      namespace,
      keys: new Set(),
      bytes: 0,
    });
    share.keys.add(key);
    this.#byKey.set(key, share);
  }

  /** `bytes` may be negative. */
  add(key: string, bytes: number): void {
    const share = this.#byKey.get(key);
    if (share !== undefined) share.bytes += bytes;
    this.#bytes += bytes;
  }

  close(key: string, bytes: number): void {
    this.add(key, -bytes);
    const share = this.#byKey.get(key);
    this.#byKey.delete(key);
    share?.keys.delete(key);
    if (share?.keys.size === 0) this.#byNamespace.delete(share.namespace);
  }

  /** The window to evict so that a namespace can open one; `undefined`: no other namespace has more. */
  evictionToOpen(namespace: string): string | undefined {
    const own = this.#byNamespace.get(namespace)?.keys.size ?? 0;
    return this.#ofLargest(({ keys }) => keys.size, own + 1);
  }

  /** The window to evict so that window `key` can grow; `undefined`: no other namespace has more bytes. */
  evictionToGrow(key: string, bytes: number): string | undefined {
    return this.#ofLargest((share) => share.bytes, (this.#byKey.get(key)?.bytes ?? 0) + bytes);
  }

  #ofLargest(sizeOf: (share: Share) => number, above: number): string | undefined {
    let largest: Share | undefined;
    for (const share of this.#byNamespace.values()) {
      if (sizeOf(share) > (largest === undefined ? above : sizeOf(largest))) largest = share;
    }
    const [key] = largest?.keys ?? [];
    return key;
  }
}
