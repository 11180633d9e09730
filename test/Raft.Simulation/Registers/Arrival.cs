namespace Raft.Simulation.Registers;

/// <summary>The time at which a request arrived at a server, and that server's clock rate.</summary>
internal readonly record struct Arrival(long Time, double ClockRate);
