import type { DefaultBridge } from '../daemon-runs.ts';

/** The fields of the Docker Engine API's responses that the agent reads. */

type Labels = Readonly<Record<string, string>> | null;

export interface NetworkSettings {
  readonly Networks?: Readonly<Record<string, { IPAddress?: string; GlobalIPv6Address?: string }>> | null;
}

export interface ListedContainer {
  readonly Id: string;
  readonly Names: readonly string[];
  readonly ImageID: string;
  readonly State: string;
  readonly Labels: Labels;
  readonly NetworkSettings?: NetworkSettings | null;
}

export function nameOfListed({ Names }: ListedContainer): string {
  // Skip the names that Docker's legacy links add, which have two slashes.
  return Names.find((name) => name.lastIndexOf('/') === 0)?.slice(1) ?? '';
}

export interface InspectedContainer {
  readonly Id: string;
  readonly State: { readonly Status: string; readonly ExitCode: number; readonly OOMKilled?: boolean };
  readonly Config: { readonly Labels: Labels; readonly StopSignal?: string; readonly Volumes?: object | null };
  readonly HostConfig?: { readonly PortBindings?: object | null; readonly LogConfig?: { readonly Config?: Labels } };
  readonly NetworkSettings?: NetworkSettings | null;
}

export interface ContainerEvent {
  readonly Action: string;
  readonly Actor: {
    readonly Attributes: { readonly name: string; readonly signal?: string; readonly exitCode?: string };
  };
}

export interface ImageConfig {
  readonly StopSignal?: string;
  readonly Volumes?: object | null;
  readonly User?: string;
  readonly Shell?: readonly string[] | null;
  /** Durations are in nanoseconds, and 0 means that the default applies. */
  readonly Healthcheck?: {
    readonly Test?: readonly string[] | null;
    readonly Interval?: number;
    readonly Timeout?: number;
    readonly Retries?: number;
    readonly StartPeriod?: number;
    readonly StartInterval?: number;
  } | null;
}

export interface Image {
  readonly Id: string;
  readonly RepoTags?: readonly string[] | null;
  readonly RepoDigests?: readonly string[] | null;
  readonly Config?: ImageConfig | null;
}

export interface Network extends DefaultBridge {
  readonly Id: string;
  readonly Name: string;
  readonly IPAM?: { readonly Config?: readonly { Subnet?: string; Gateway?: string }[] | null };
  /** The running containers that are attached to the network. */
  readonly Containers?: Readonly<Record<string, { readonly Name: string }>> | null;
}

export interface Exec {
  readonly Running: boolean;
  readonly ExitCode: number | null;
  readonly Pid: number;
}

export interface DaemonInfo {
  readonly LoggingDriver?: string;
  readonly SecurityOptions?: readonly string[] | null;
}
