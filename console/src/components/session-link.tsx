import { href } from "../router";

export function SessionLink({ session }: { session: string | null | undefined }) {
  if (!session || session === "0x0") return <>–</>;
  return (
    <a class="mono" href={href("clients", { session })}>
      {session}
    </a>
  );
}
