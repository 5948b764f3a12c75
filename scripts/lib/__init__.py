"""Modules and shell functions that the scripts share."""
