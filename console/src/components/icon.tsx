const PATHS = {
  ensemble:
    "M12 3a3 3 0 1 0 0 6a3 3 0 0 0 0-6M5 15a3 3 0 1 0 0 6a3 3 0 0 0 0-6M19 15a3 3 0 1 0 0 6a3 3 0 0 0 0-6M10.5 8.7l-4 6.6M13.5 8.7l4 6.6M8 18h8",
  tree: "M3 3h7v5H3zM14 9.5h7v5h-7zM14 17h7v5h-7zM6.5 8v11.5H14M6.5 12H14",
  history: "M12 3a9 9 0 1 0 0 18a9 9 0 0 0 0-18M12 7v5l3.5 2",
  clients: "M3 4h18v12H3zM8 20h8M12 16v4",
  locks: "M5 11h14v10H5zM8 11V7a4 4 0 0 1 8 0v4",
  access: "M12 3l8 3v6c0 4.5-3.2 7.8-8 9c-4.8-1.2-8-4.5-8-9V6zM9 12l2 2l4-4",
  chevron: "M9 6l6 6l-6 6",
  search: "M10.5 4a6.5 6.5 0 1 0 0 13a6.5 6.5 0 0 0 0-13M15.5 15.5L21 21",
  light:
    "M12 8a4 4 0 1 0 0 8a4 4 0 0 0 0-8M12 2v2M12 20v2M2 12h2M20 12h2M5 5l1.5 1.5M17.5 17.5L19 19M5 19l1.5-1.5M17.5 6.5L19 5",
  dark: "M20 14A8.5 8.5 0 1 1 10 4a7 7 0 0 0 10 10",
  warning: "M12 3L2 20h20zM12 10v4M12 17v.1",
  check: "M4 12l5 5L20 7",
  close: "M6 6l12 12M18 6L6 18",
  empty: "M3 13l3-8h12l3 8v6H3zM3 13h5l1 3h6l1-3h5",
};

export type IconName = keyof typeof PATHS;

export function Icon({ name }: { name: IconName }) {
  return (
    <svg class="icon" viewBox="0 0 24 24" aria-hidden="true">
      <path d={PATHS[name]} />
    </svg>
  );
}
