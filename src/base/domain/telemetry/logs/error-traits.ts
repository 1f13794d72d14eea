// SPDX-License-Identifier: Apache-2.0
/**
 * What each class of errors says about a fault. Every column is required, so the compiler demands every decision for a
 * new class. The phrases by which a class is recognized are in error-classes.ts.
 */
import type { ErrorClass } from '../../diagnosis/fault.ts';

/**
 * Where an error arises: in the `Process` itself, in a `Server` that it calls, or in `Either` a file or a server. `Call`
 * means that the error only says that a call got no response.
 */
export type ErrorOrigin = 'Process' | 'Server' | 'Either' | 'Call';

interface ErrorTraits {
  readonly origin: ErrorOrigin;
  /** A noun phrase for messages. */
  readonly description: string;
  /** What a user should do. */
  readonly nextStep: string;
  /** A path in the error's text is the file that it is about. */
  readonly isAboutFile: boolean;
  /** Lines that report no error also contain the words of this class: `timeout=5s`, `connection closed`. */
  readonly appearsInOrdinaryLines: boolean;
  /** A migration of the data can cause it. */
  readonly mayFollowMigration: boolean;
  /** The error may come from a password or a connection that the client has cached. A pooler is such a client too. */
  readonly mayComeFromClientState: boolean;
  /** A sound server reports it if a client asks for the wrong thing. */
  readonly mayComeFromRequest: boolean;
  /** Restarting the data store can end the error. Other errors are in the store's data, its settings or its client. */
  readonly endsWithStoreProcess: boolean;
  /** The cause outlasts every pod, so no restart helps. */
  readonly isOutsideOfPods: boolean;
}

export const ERROR_TRAITS: Readonly<Record<ErrorClass, ErrorTraits>> = {
  NoSpace: {
    origin: 'Either',
    description: 'a lack of disk space',
    nextStep: 'expand the volume, or delete what fills it',
    isAboutFile: true,
    appearsInOrdinaryLines: false,
    mayFollowMigration: false,
    mayComeFromClientState: false,
    mayComeFromRequest: false,
    endsWithStoreProcess: false,
    isOutsideOfPods: true,
  },
  NoSharedMemory: {
    origin: 'Either',
    description: 'a lack of shared memory',
    nextStep: 'mount an emptyDir with `medium: Memory` at /dev/shm, or raise its `sizeLimit`',
    isAboutFile: false,
    appearsInOrdinaryLines: false,
    mayFollowMigration: false,
    mayComeFromClientState: false,
    mayComeFromRequest: false,
    endsWithStoreProcess: false,
    isOutsideOfPods: false,
  },
  ReadOnly: {
    origin: 'Either',
    description: 'a write to something read-only',
    nextStep: 'find out why it is read-only, and make it writable',
    isAboutFile: true,
    appearsInOrdinaryLines: false,
    mayFollowMigration: false,
    mayComeFromClientState: false,
    mayComeFromRequest: false,
    endsWithStoreProcess: false,
    isOutsideOfPods: true,
  },
  PermissionDenied: {
    origin: 'Either',
    description: 'a denied permission',
    nextStep: 'restore the permission, unless it was revoked on purpose',
    isAboutFile: true,
    appearsInOrdinaryLines: false,
    mayFollowMigration: true,
    mayComeFromClientState: false,
    mayComeFromRequest: true,
    endsWithStoreProcess: false,
    isOutsideOfPods: true,
  },
  Locked: {
    origin: 'Either',
    description: 'a wait for a lock',
    nextStep: 'find the session or process that holds the lock',
    isAboutFile: true,
    appearsInOrdinaryLines: false,
    mayFollowMigration: true,
    mayComeFromClientState: false,
    mayComeFromRequest: false,
    endsWithStoreProcess: true,
    isOutsideOfPods: false,
  },
  BadStatement: {
    origin: 'Either',
    description: 'a rejected statement',
    nextStep: 'compare the schema with what the application expects',
    isAboutFile: false,
    appearsInOrdinaryLines: false,
    mayFollowMigration: true,
    mayComeFromClientState: false,
    mayComeFromRequest: true,
    endsWithStoreProcess: false,
    isOutsideOfPods: true,
  },
  DamagedData: {
    origin: 'Either',
    description: 'damaged data',
    nextStep: 'repair the data, or restore it from a backup',
    isAboutFile: true,
    appearsInOrdinaryLines: false,
    mayFollowMigration: true,
    mayComeFromClientState: false,
    mayComeFromRequest: false,
    endsWithStoreProcess: false,
    isOutsideOfPods: false,
  },
  EditedMigration: {
    origin: 'Process',
    description: 'an edited migration',
    nextStep: 'restore the migration as it was applied, and put the change into a new one',
    isAboutFile: false,
    appearsInOrdinaryLines: false,
    mayFollowMigration: false,
    mayComeFromClientState: false,
    mayComeFromRequest: false,
    endsWithStoreProcess: false,
    isOutsideOfPods: true,
  },
  OutOfMemory: {
    origin: 'Either',
    description: 'a lack of memory',
    nextStep: 'check its own memory settings and its limit',
    isAboutFile: false,
    appearsInOrdinaryLines: false,
    mayFollowMigration: false,
    mayComeFromClientState: false,
    mayComeFromRequest: false,
    endsWithStoreProcess: false,
    isOutsideOfPods: false,
  },
  LoginRefused: {
    origin: 'Server',
    description: 'a refused login',
    nextStep: "check that the password in the client's Secret is the one that the server expects",
    isAboutFile: false,
    appearsInOrdinaryLines: false,
    mayFollowMigration: false,
    mayComeFromClientState: true,
    mayComeFromRequest: true,
    endsWithStoreProcess: false,
    isOutsideOfPods: false,
  },
  LoginDisabled: {
    origin: 'Server',
    description: 'a disabled login',
    nextStep: 'enable the login, unless it was disabled on purpose',
    isAboutFile: false,
    appearsInOrdinaryLines: false,
    mayFollowMigration: false,
    mayComeFromClientState: false,
    mayComeFromRequest: false,
    endsWithStoreProcess: false,
    isOutsideOfPods: true,
  },
  TooManyConnections: {
    origin: 'Server',
    description: 'too many connections',
    nextStep: 'check its connection limit, and who holds the connections',
    isAboutFile: false,
    appearsInOrdinaryLines: false,
    mayFollowMigration: false,
    mayComeFromClientState: false,
    mayComeFromRequest: false,
    endsWithStoreProcess: true,
    isOutsideOfPods: false,
  },
  UnknownDatabase: {
    origin: 'Server',
    description: 'a missing database',
    nextStep: 'check that the database exists under that name',
    isAboutFile: false,
    appearsInOrdinaryLines: false,
    mayFollowMigration: true,
    mayComeFromClientState: false,
    mayComeFromRequest: true,
    endsWithStoreProcess: false,
    isOutsideOfPods: true,
  },
  ServerState: {
    origin: 'Server',
    description: 'a server that cannot do the work now',
    nextStep:
      'check whether it is paused or in maintenance, and of a database its role and replication',
    isAboutFile: false,
    appearsInOrdinaryLines: false,
    mayFollowMigration: false,
    mayComeFromClientState: false,
    mayComeFromRequest: false,
    endsWithStoreProcess: false,
    isOutsideOfPods: false,
  },
  RateLimited: {
    origin: 'Server',
    description: 'a rate limit',
    nextStep: 'raise the limit, or send fewer requests',
    isAboutFile: false,
    appearsInOrdinaryLines: false,
    mayFollowMigration: false,
    mayComeFromClientState: false,
    mayComeFromRequest: false,
    endsWithStoreProcess: false,
    isOutsideOfPods: false,
  },
  CertificateExpired: {
    origin: 'Server',
    description: 'an expired certificate',
    nextStep: 'renew the certificate',
    isAboutFile: false,
    appearsInOrdinaryLines: false,
    mayFollowMigration: false,
    mayComeFromClientState: true,
    mayComeFromRequest: false,
    endsWithStoreProcess: true,
    isOutsideOfPods: false,
  },
  TlsFailure: {
    origin: 'Server',
    description: 'a failed TLS handshake',
    nextStep: 'compare the TLS settings of client and server',
    isAboutFile: false,
    appearsInOrdinaryLines: false,
    mayFollowMigration: false,
    mayComeFromClientState: false,
    mayComeFromRequest: true,
    endsWithStoreProcess: false,
    isOutsideOfPods: false,
  },
  TooManyFiles: {
    origin: 'Process',
    description: 'too many open files',
    nextStep: 'look for leaked files or connections, or raise the limit',
    isAboutFile: false,
    appearsInOrdinaryLines: false,
    mayFollowMigration: false,
    mayComeFromClientState: false,
    mayComeFromRequest: false,
    endsWithStoreProcess: true,
    isOutsideOfPods: false,
  },
  MissingFile: {
    origin: 'Process',
    description: 'a missing file',
    nextStep: 'restore the file',
    isAboutFile: true,
    appearsInOrdinaryLines: false,
    mayFollowMigration: true,
    mayComeFromClientState: false,
    mayComeFromRequest: false,
    endsWithStoreProcess: false,
    isOutsideOfPods: false,
  },
  BadSetting: {
    origin: 'Process',
    description: 'an invalid setting',
    nextStep: 'correct the setting',
    isAboutFile: false,
    appearsInOrdinaryLines: false,
    mayFollowMigration: false,
    mayComeFromClientState: false,
    mayComeFromRequest: false,
    endsWithStoreProcess: false,
    isOutsideOfPods: false,
  },
  ProgramBug: {
    origin: 'Process',
    description: 'an error in its code',
    nextStep: 'find the input or data that the code fails on',
    isAboutFile: false,
    appearsInOrdinaryLines: false,
    mayFollowMigration: true,
    mayComeFromClientState: false,
    mayComeFromRequest: false,
    endsWithStoreProcess: false,
    isOutsideOfPods: false,
  },
  PoolExhausted: {
    origin: 'Call',
    description: 'a wait for a pooled connection',
    nextStep: 'find what holds the connections',
    isAboutFile: false,
    appearsInOrdinaryLines: false,
    mayFollowMigration: false,
    mayComeFromClientState: true,
    mayComeFromRequest: false,
    endsWithStoreProcess: true,
    isOutsideOfPods: false,
  },
  Unreachable: {
    origin: 'Call',
    description: 'failed connections',
    nextStep: 'check that it accepts connections',
    isAboutFile: false,
    appearsInOrdinaryLines: false,
    mayFollowMigration: false,
    mayComeFromClientState: false,
    mayComeFromRequest: false,
    endsWithStoreProcess: true,
    isOutsideOfPods: false,
  },
  StoppedListening: {
    origin: 'Call',
    description: 'refused connections',
    nextStep: 'check that it accepts connections',
    isAboutFile: false,
    appearsInOrdinaryLines: false,
    mayFollowMigration: false,
    mayComeFromClientState: false,
    mayComeFromRequest: false,
    endsWithStoreProcess: true,
    isOutsideOfPods: false,
  },
  ConnectionLost: {
    origin: 'Call',
    description: 'closed connections',
    nextStep: 'find out why it closes connections',
    isAboutFile: false,
    appearsInOrdinaryLines: true,
    mayFollowMigration: false,
    mayComeFromClientState: true,
    mayComeFromRequest: false,
    endsWithStoreProcess: true,
    isOutsideOfPods: false,
  },
  Timeout: {
    origin: 'Call',
    description: 'timeouts',
    nextStep: 'check whether it hangs, or waits for a lock',
    isAboutFile: false,
    appearsInOrdinaryLines: true,
    mayFollowMigration: false,
    mayComeFromClientState: false,
    mayComeFromRequest: false,
    endsWithStoreProcess: true,
    isOutsideOfPods: false,
  },
};

type Flag = Exclude<keyof ErrorTraits, 'origin' | 'description' | 'nextStep'>;

/** Looks up a trait. Returns false for a missing or unknown class. */
export const errorHas = (errorClass: string | undefined, flag: Flag): boolean =>
  ERROR_TRAITS[errorClass as ErrorClass]?.[flag] === true;

/** Says what a logged error means, as a clause to append. Empty for a missing or unknown class. */
export const errorMeaning = (errorClass: string | undefined): string => {
  const description = ERROR_TRAITS[errorClass as ErrorClass]?.description;
  return description === undefined ? '' : ` that reports ${description}`;
};
