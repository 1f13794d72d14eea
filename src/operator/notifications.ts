// SPDX-License-Identifier: Apache-2.0
/** The notifier of this process, and the route that tests its receivers. */
import type { Clock } from '../base/domain/runtime/clock.ts';
import type { Log } from '../base/instrumentation/log.ts';
import { createNotifier, type Notifier } from '../control/notifications/mail-room.ts';
import { SampleSender } from '../control/notifications/samples.ts';
import type { Config } from './config.ts';
import { json, type Page } from './serve/page.ts';

/** Both share one view of the receivers file. */
export interface Notifications {
  /** Missing if notifications are not configured. */
  readonly notifier?: Notifier | undefined;
  /** Answers `/notifications/test`. */
  test(url: URL): Promise<Page>;
}

const notifierOf = async ({ notices, consoleUrl }: Config, log: Log): Promise<Notifier> => {
  // It loads every detector, which this thread does not need otherwise.
  const { problemKinds: kinds } = await import('../control/registered.ts');
  const onError = (error: string) =>
    log.error('cannot read the notification receivers file; keeping the previous configuration', {
      error,
    });
  return createNotifier(notices, onError, { consoleUrl, kinds });
};

export const createNotifications = async (
  config: Config,
  clock: Clock,
  log: Log,
): Promise<Notifications> => {
  const notifier = config.notices === '' ? undefined : await notifierOf(config, log);
  const samples = new SampleSender(notifier, clock, {
    namespace: config.namespace,
    name: config.leaseName,
  });
  return {
    notifier,
    test: async ({ searchParams }) => {
      const report = await samples.send(searchParams.get('receiver'));
      for (const { name, result, message } of report.receivers)
        if (result !== 'Skipped')
          log.info('a test notification was sent', {
            entity: name,
            reason: result,
            detail: message,
          });
      return json(200, report);
    },
  };
};
