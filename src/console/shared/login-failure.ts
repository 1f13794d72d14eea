// SPDX-License-Identifier: Apache-2.0
import { Refused } from '../request-checks.ts';

const FAILURES = {
  InvalidLink: [400, 'This link is not valid'],
  UnknownLogin: [400, 'This login has expired'],
  InvalidResponse: [400, 'The login could not be verified'],
  Denied: [403, 'The identity provider refused the login'],
  UnusableAccount: [403, 'This account cannot use the console'],
  NotAccepted: [403, 'The cluster does not accept this login'],
  ProviderUnavailable: [503, 'The identity provider is not available'],
} as const;

/** Why a login or its renewal failed. The message is for the user. */
export class LoginFailure extends Refused {
  readonly reason: keyof typeof FAILURES;
  readonly title: string;
  /** Another account may be accepted. */
  readonly blamesAccount: boolean;
  /** For the console's log only. */
  readonly detail: string;

  constructor(reason: keyof typeof FAILURES, message: string, detail = '') {
    super(FAILURES[reason][0], message);
    this.reason = reason;
    this.title = FAILURES[reason][1];
    this.blamesAccount = FAILURES[reason][0] === 403;
    this.detail = detail;
  }
}
