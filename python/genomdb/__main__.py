"""`python -m genomdb` is the command `genomdb`."""

import sys

from ._programs import main

sys.argv[0] = "genomdb"
sys.exit(main())
