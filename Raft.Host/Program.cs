using Raft.Commands;
using Raft.Host.Commands;

return await HostProgram.RunAsync(args, HostProgram.Variables(), Console.Out, Console.Error);
