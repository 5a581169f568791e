"""The rows of growth.py. Each module adds its own to ROWS when it is imported."""

from dimensions import commands, configuration, failover, migration, web_connections, web_requests
from dimensions.trial import ROWS

__all__ = ["ROWS", "commands", "configuration", "failover", "migration", "web_connections", "web_requests"]
