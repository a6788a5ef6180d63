<?xml version="1.0"?>
<resource-agent name="fence_graven" shortdesc="Fence agent for Graven's shared volumes">
  <longdesc>fence_graven evicts a node from published volumes. After that, none of the node's writes takes effect. It needs unfencing.</longdesc>
  <vendor-url>https://github.com/gravenio/graven</vendor-url>
  <parameters>
    <parameter name="action" unique="0" required="0">
      <content type="string"/>
      <shortdesc lang="en">Fencing action</shortdesc>
    </parameter>
    <parameter name="volumes" unique="0" required="1">
      <content type="string"/>
      <shortdesc lang="en">Names of the volumes, separated by commas</shortdesc>
    </parameter>
    <parameter name="plug" unique="0" required="0">
      <content type="string"/>
      <shortdesc lang="en">The node's name as a client of the volumes</shortdesc>
    </parameter>
    <parameter name="nodes" unique="0" required="0">
      <content type="string"/>
      <shortdesc lang="en">Names of all clients of the volumes, separated by commas; needed to fence a node that is not connected</shortdesc>
    </parameter>
    <parameter name="login_timeout" unique="0" required="0">
      <content type="second"/>
      <shortdesc lang="en">Seconds to wait for an unavailable API (default 50 for off and on, otherwise 15)</shortdesc>
    </parameter>
  </parameters>
  <actions>
    <action name="on" on_target="1" automatic="1"/>
    <action name="off"/>
    <action name="status"/>
    <action name="monitor"/>
    <action name="metadata"/>
    <action name="validate-all"/>
  </actions>
</resource-agent>
