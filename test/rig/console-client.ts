// SPDX-License-Identifier: Apache-2.0
// The console's routes, as its page calls them.
import {
  KEY_HEADER,
  type RecordingParams,
  type ViewName,
  type Views,
  type WriteName,
  type WriteResult,
  type Writes,
} from '../../src/console/model/protocol.ts';

/** Both throw on a status other than 200. */
export interface ConsoleClient {
  view<Name extends ViewName>(
    name: Name,
    params?: Views[Name]['params'] & RecordingParams,
  ): Promise<Views[Name]['view']>;
  write<Name extends WriteName>(name: Name, body: Writes[Name]): Promise<WriteResult>;
}

/** @param url as the console prints it */
export const consoleClient = (url: string): ConsoleClient => {
  const { origin, hash } = new URL(url);
  const headers = { [KEY_HEADER]: hash.slice('#key='.length), 'content-type': 'application/json' };
  const send = async <T>(path: string, init: RequestInit = {}): Promise<T> => {
    const response = await fetch(`${origin}/api/${path}`, { headers, ...init });
    if (response.status !== 200) throw new Error(`${response.status} ${await response.text()}`);
    return (await response.json()) as T;
  };
  return {
    view: (name, params) => send(`${name}?${new URLSearchParams(Object(params))}`),
    write: (name, body) => send(name, { method: 'POST', body: JSON.stringify(body) }),
  };
};
