// SPDX-License-Identifier: Apache-2.0
import { redact } from '../base/domain/text/redact.ts';
import { HomeostatError } from '../base/errors.ts';
import { ApiError } from '../kubernetes/client/api-error.ts';
import { unreachableText } from './cluster.ts';
import { EXIT, Failure } from './exit.ts';
import { visible } from './page.ts';

/** Says in a sentence what an error of the API server means for whoever typed the command. */
const failureOf = (error: unknown, server: string): Failure => {
  if (error instanceof Failure) return error;
  if (error instanceof HomeostatError) {
    return new Failure(EXIT.usage, `${error.message}: ${Object.values(error.details).join(' ')}`);
  }
  if (!(error instanceof ApiError)) throw error;
  if (error.code === 0) return new Failure(EXIT.unreachable, unreachableText(error, server));
  const hint = error.code === 401 ? '; your credentials may have expired: log in again' : '';
  return new Failure(EXIT.finding, `the API server refused the request: ${error.message}${hint}`);
};

/** The exit code and the line for an error that ended a command. Throws an error that is a defect of the program. */
export const complaintOf = (error: unknown, server: string) => {
  const { code, message } = failureOf(error, server);
  return { code, text: visible(redact(message)) };
};
