using Raft.Commands;
using Raft.Host.Commands;

var commands = new CommandSet("Administers Raft groups that run in Raft.Host.", HostProgram.Variables());
return await commands.RunAsync(args, Console.Out, Console.Error);
