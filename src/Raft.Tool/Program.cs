using Raft.Host.CommandLine;

var commands = new CommandSet("Looks after groups of Raft.Host.", HostProgram.Variables());
return await commands.RunAsync(args, Console.Out, Console.Error);
