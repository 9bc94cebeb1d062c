import type { Ensemble, Member } from "../../api/types";
import { t } from "../../i18n";
import { count } from "../../lib/format";
import { healthOf, isServing, TONE_OF_HEALTH } from "./health";

const RADIUS = 26;

/** The servers on a ring, each in a fixed place, with lines from the leader to those that follow it. */
export function Picture({ ensemble }: { ensemble: Ensemble }) {
  const { members } = ensemble;
  const ring = members.length === 1 ? 0 : Math.max(88, members.length * 17);
  const placed = members.map((member, index) => {
    const angle = (2 * Math.PI * index) / members.length - Math.PI / 2;
    return { member, x: 1.25 * ring * Math.cos(angle), y: ring * Math.sin(angle) };
  });
  const leader = placed.find(({ member }) => member.id === ensemble.leader);
  const labels = RADIUS + 44;
  const top = -ring - (ring ? labels : RADIUS + 12);
  const bottom = Math.max(...placed.map(({ y }) => y)) + labels;
  const side = Math.max(1.25 * ring + 62, 170);
  return (
    <svg
      class="picture"
      viewBox={`${-side} ${top} ${2 * side} ${bottom - top}`}
      role="img"
      aria-label={members
        .map((member) => `${t.server(member.id)}: ${t.ensemble.roles[member.role]}`)
        .join(", ")}
    >
      {leader &&
        placed
          .filter((other) => other !== leader)
          .map(({ member, x, y }) => (
            <line
              key={member.id}
              class={`${TONE_OF_HEALTH[healthOf(member)]} ${isServing(member) && member.voter ? "" : "dashed"}`}
              x1={leader.x}
              y1={leader.y}
              x2={x}
              y2={y}
            />
          ))}
      {placed.map(({ member, x, y }) => (
        <Server key={member.id} member={member} x={x} y={y} />
      ))}
    </svg>
  );
}

function Server({ member, x, y }: { member: Member; x: number; y: number }) {
  const leads = member.role === "leader" || member.role === "standalone";
  const lag =
    member.lag === null
      ? t.ensemble.lagUnknown
      : member.lag === 0
        ? t.ensemble.inSync
        : t.ensemble.behind(count(member.lag));
  const details = [member.implementation === "java" && "Java", isServing(member) && !leads && lag]
    .filter(Boolean)
    .join(" · ");
  // Labels are on the outside of the ring, away from the lines.
  const label = y < -1 ? -RADIUS - (details ? 26 : 14) : RADIUS + 23;
  return (
    <g
      class={`${TONE_OF_HEALTH[healthOf(member)]} ${leads ? "leads" : ""}`}
      transform={`translate(${x} ${y})`}
    >
      {leads && <circle class="halo" r={RADIUS + 5} />}
      <circle r={RADIUS} />
      <text class="id" y="7">
        {member.role === "standalone" ? 1 : member.id}
      </text>
      <text class="role" y={label}>
        {t.ensemble.roles[member.role]}
      </text>
      <text class="details" y={label + 15}>
        {details}
      </text>
    </g>
  );
}
