name: Set up the container
description: Adds to the Rust image what the project's scripts do not install themselves.
runs:
  using: composite
  steps:
    - shell: bash
      run: |
        # The checkout belongs to the runner's user, and the job runs as root.
        git config --system --add safe.directory '*'
        apt-get update
        apt-get install -y --no-install-recommends iproute2 procps python3-venv
    - uses: mamba-org/setup-micromamba@v3
      with:
        micromamba-binary-path: /usr/local/bin/micromamba
        init-shell: none
        generate-run-shell: false
        post-cleanup: none
