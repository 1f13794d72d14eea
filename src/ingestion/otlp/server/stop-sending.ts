// SPDX-License-Identifier: Apache-2.0
import { constants, type ServerHttp2Stream } from 'node:http2';

/**
 * Tells a client that has been answered to stop sending; without an error, so that it reads the answer.
 * Node writes nothing while it handles a read, and a reset in that time would discard the answer's headers.
 */
export const askToStopSending = (stream: ServerHttp2Stream): void => {
  setImmediate(() => stream.close(constants.NGHTTP2_NO_ERROR));
};
