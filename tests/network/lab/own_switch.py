"""A self-managed FreeSWITCH that nodes on other machines control."""

import re
import shutil

from rig.stock_switch import stock_configuration

from . import freeswitch

PASSWORD = "a-long-secret"


def prepare(stock, network):
    """Gives a `Stock` the untouched configuration, with an Event Socket open to a network."""
    stock.conf = stock.host.folder / "conf"
    shutil.copytree(stock_configuration(freeswitch.BINARY), stock.conf)
    file = stock.conf / "autoload_configs/event_socket.conf.xml"
    acl = f'<param name="apply-inbound-acl" value="{network.lan}.0/24"/></settings>'
    text = file.read_text().replace("ClueCon", PASSWORD).replace("</settings>", acl)
    file.write_text(re.sub('(?<="listen-ip" value=")[^"]*', stock.host.ip, text))
    freeswitch.prepare(stock.host)


def install(stock, nodes):
    """Installs the files with which the switch fs1 asks these machines about phones."""
    urls = " ".join(f"--node http://{node.host.ip}:8000" for node in nodes)
    return stock.fipple(f"switch install --name fs1 {urls}")
