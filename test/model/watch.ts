// SPDX-License-Identifier: Apache-2.0
import type {
  ModelApiServer,
  ModelChange,
  ModelObject,
} from '../../src/offline/simulate/api-server.ts';

/** The watches of one operator. They are never late, unless a test makes them lag. */
export class ModelWatch {
  readonly #server: ModelApiServer;
  #lagging: readonly string[] = [];
  #backlog: (() => void)[] = [];

  constructor(server: ModelApiServer) {
    this.#server = server;
  }

  all(kind: Parameters<ModelApiServer['all']>[0]): ModelObject[] {
    return this.#server.all(kind);
  }

  onChange(listener: (change: ModelChange) => void): void {
    this.#server.onChange((change) => {
      if (this.#lagging.includes(change.resource)) this.#backlog.push(() => listener(change));
      else listener(change);
    });
  }

  /** Delivers no events of these resources until {@link catchUp}. Live reads still see the changes. */
  lag(...resources: readonly string[]): void {
    this.#lagging = resources;
  }

  catchUp(): void {
    this.#lagging = [];
    for (const deliver of this.#backlog.splice(0)) deliver();
  }
}
