import { credentialHeaders } from "./credentials";

/** A failed request. Its code is the API's, or `unreachable` if no answer came. */
export class ApiError extends Error {
  constructor(
    readonly code: string,
    message: string,
    /** How far a recursive delete or ACL change got. */
    readonly done = 0,
    /** What an import could not restore. */
    readonly warnings: string[] = [],
  ) {
    super(message);
  }

  static from(error: unknown): ApiError {
    return error instanceof ApiError ? error : new ApiError("internal", String(error));
  }

  /** Whether the same request can succeed later without anybody's action. */
  get transient(): boolean {
    return this.code === "unreachable" || this.code === "no_quorum";
  }

  /** Whether a write may have been made all the same. */
  get outcomeUnknown(): boolean {
    return this.transient || this.code === "timeout" || this.code === "internal";
  }
}

export type Query = Record<string, string | number | boolean | null | undefined>;

interface Options {
  query?: Query;
  body?: object;
  signal?: AbortSignal;
  /** In place of the header of the user who has signed in. */
  authorization?: string;
}

/** Answers without a code come from a proxy, or from the HTTP layer below the API. */
const CODE_OF_STATUS: Record<number, string> = {
  401: "not_signed_in",
  413: "too_large",
  414: "too_large",
  429: "limit",
  431: "too_large",
  502: "unreachable",
  503: "unreachable",
  504: "timeout",
};

/** Turns a broken connection into an ApiError. */
export async function received<T>(transfer: Promise<T>): Promise<T> {
  try {
    return await transfer;
  } catch {
    throw new ApiError("unreachable", "");
  }
}

/** A successful response, whose body has yet to be read. */
export async function send(
  method: string,
  route: string,
  { query = {}, body, signal, authorization }: Options,
): Promise<Response> {
  const url = new URL(`../api/${route}`, location.href);
  url.search = Object.entries(query)
    .flatMap(([name, value]) => (value == null ? [] : `${name}=${encodeURIComponent(value)}`))
    .join("&");
  const headers = credentialHeaders();
  if (authorization) headers.set("Authorization", authorization);
  if (body) headers.set("Content-Type", body instanceof Blob ? "application/x-ndjson" : "application/json");
  const content = body instanceof Blob ? body : body && JSON.stringify(body);
  const response = await received(fetch(url, { method, headers, body: content, signal, cache: "no-store" }));
  if (response.ok) return response;
  const answer = await response.json().catch(() => ({}));
  const code = answer?.code ?? CODE_OF_STATUS[response.status] ?? "internal";
  throw new ApiError(
    code,
    answer?.error ?? `HTTP ${response.status}`,
    answer?.deleted ?? answer?.changed,
    answer?.warnings,
  );
}

export async function call<T>(method: string, route: string, options: Options = {}): Promise<T> {
  return received((await send(method, route, options)).json());
}

export function get<T>(route: string, query: Query, signal?: AbortSignal): Promise<T> {
  return call("GET", route, { query, signal });
}
