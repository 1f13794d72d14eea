// SPDX-License-Identifier: Apache-2.0
/** The installation token of a GitHub App, for one repository. It lasts an hour, and is renewed before that. */
import type { KeyObject } from 'node:crypto';
import { SignJWT } from 'jose/jwt/sign';
import type { UnixMs } from '../../../base/domain/runtime/clock.ts';
import { countAt, textAt, timeAt } from '../../../kubernetes/objects/raw-json.ts';
import { GitHostError } from '../git-host.ts';
import { Connection, type ConnectionOptions, type TokenSource } from './connection.ts';
import { unexpected } from './responses.ts';

const RENEW_BEFORE_MS = 300_000;

interface App {
  /** The App's ID or its client ID. */
  readonly id: string;
  readonly privateKey: KeyObject;
}

/** GitHub accepts at most ten minutes. Both ends allow for a minute of difference between the clocks. */
const webToken = ({ id, privateKey }: App, nowMs: UnixMs): Promise<string> => {
  const now = Math.floor(nowMs / 1_000);
  return new SignJWT({ iss: id, iat: now - 60, exp: now + 540 })
    .setProtectedHeader({ alg: 'RS256', typ: 'JWT' })
    .sign(privateKey);
};

/** @param project `OWNER/NAME` @param options with the root of the API as `base` */
export const installationToken = (
  app: App,
  project: string,
  options: Omit<ConnectionOptions, 'token'>,
): TokenSource => {
  const { clock } = options;
  const api = new Connection({
    ...options,
    token: { get: () => webToken(app, clock.wallMs()) },
  });
  let current = { token: '', renewAtMs: 0 };
  let pending: Promise<void> | undefined;
  const renew = async (): Promise<void> => {
    const installation = countAt(await api.send('GET', `/repos/${project}/installation`), 0, 'id');
    // No more than is needed, whatever else the installation may do.
    const body = await api.send('POST', `/app/installations/${installation}/access_tokens`, {
      repositories: project.split('/').slice(1),
      permissions: { contents: 'write', pull_requests: 'write' },
    });
    const token = textAt(body, 'token');
    if (!/^[\x21-\x7e]{8,}$/.test(token)) throw unexpected();
    current = { token, renewAtMs: (timeAt(body, 'expires_at') ?? 0) - RENEW_BEFORE_MS };
  };
  const explain = (error: unknown): never => {
    if (!(error instanceof GitHostError)) throw error;
    // Not final: the administrator may still install the App, or grant it a permission.
    throw new GitHostError(`GitHub App ${app.id} got no token for ${project}: ${error.message}`, {
      waitMs: error.waitMs,
    });
  };
  return {
    get: async () => {
      if (clock.wallMs() >= current.renewAtMs) {
        pending ??= renew()
          .catch(explain)
          .finally(() => {
            pending = undefined;
          });
        await pending;
      }
      return current.token;
    },
    forget: () => {
      current = { ...current, renewAtMs: 0 };
    },
  };
};
