using Raft.Commands.Settings;
using Raft.Host.Commands;

using var termination = ContainerTermination.Register();
return await HostProgram.RunAsync(args, ServerConfiguration.Variables(), Console.Out, Console.Error);
